title: A column is added that a joined table has too
verdict: breaking
area: column
migration: ALTER TABLE accounts ADD COLUMN name VARCHAR(100) NOT NULL DEFAULT '';
breaks: { account owner: error, member with account: rows }
why: An unqualified name becomes ambiguous, and in SELECT m.*, a.* the second one hides the first.
