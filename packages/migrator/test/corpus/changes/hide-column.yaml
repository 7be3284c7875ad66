title: A column is made invisible
verdict: breaking
area: column
migration: ALTER TABLE members MODIFY COLUMN phone VARCHAR(30) NULL INVISIBLE;
breaks: { member whole: rows, member with account: rows }
why: SELECT * does not return it any more.
