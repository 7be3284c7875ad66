title: A column is added between others
verdict: safe
area: column
migration: ALTER TABLE members ADD COLUMN nickname VARCHAR(50) NULL AFTER name;
why: Nothing reads or writes the table by position.
