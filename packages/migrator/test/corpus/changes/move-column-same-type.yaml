title: Two columns of the same type change places
verdict: breaking
area: column
migration: ALTER TABLE categories MODIFY COLUMN title VARCHAR(80) NOT NULL AFTER id;
breaks: { category add: effect }
why: INSERT without names silently writes the code into the title and the title into the code.
