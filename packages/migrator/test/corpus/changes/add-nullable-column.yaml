title: A column that may be NULL is added at the end
verdict: safe
area: column
migration: ALTER TABLE members ADD COLUMN pronouns VARCHAR(40) NULL, ALGORITHM = INSTANT;
why: SELECT * returns one more column, which is tolerated.
