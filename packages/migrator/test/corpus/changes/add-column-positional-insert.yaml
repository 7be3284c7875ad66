title: A column is added to a table that is filled without naming columns
verdict: breaking
area: column
migration: ALTER TABLE categories ADD COLUMN icon VARCHAR(40) NULL;
breaks: { category add: error }
why: INSERT INTO ... VALUES has too few values, although the column is optional and the last.
