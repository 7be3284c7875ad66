title: The columns of a table are put in another order
verdict: breaking
area: column
migration: ALTER TABLE categories MODIFY COLUMN position INT NOT NULL DEFAULT 0 AFTER code;
breaks: { category add: error }
why: INSERT without names writes the values into other columns.
