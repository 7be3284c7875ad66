title: A text column is made longer
verdict: safe
area: type
migration: ALTER TABLE members MODIFY COLUMN name VARCHAR(200) NOT NULL;
why: All old values fit.
