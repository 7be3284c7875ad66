title: A column that queries name is dropped
verdict: breaking
area: column
migration: ALTER TABLE members DROP COLUMN phone;
breaks: { members of a status: error, member change: error, member whole: rows, member with account: rows }
why: The column is read and written by name, and missed in SELECT *.
