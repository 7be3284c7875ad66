title: A column is added invisibly, because a table is filled without naming columns
verdict: safe
area: column
migration: ALTER TABLE categories ADD COLUMN icon VARCHAR(40) NULL INVISIBLE;
why: An invisible column does not count in INSERT without names, nor in SELECT *.
