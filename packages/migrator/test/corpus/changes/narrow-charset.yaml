title: A column gets a smaller character set
verdict: breaking
area: charset
migration: ALTER TABLE members MODIFY COLUMN name VARCHAR(100) CHARACTER SET latin1 NOT NULL;
breaks: { member change: error }
why: Names in other scripts are refused.
