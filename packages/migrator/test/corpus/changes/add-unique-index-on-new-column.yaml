title: A unique index on a new column that is NULL everywhere
verdict: safe
area: index
migration: |
  ALTER TABLE members ADD COLUMN handle VARCHAR(40) NULL;
  ALTER TABLE members ADD UNIQUE KEY members_handle (handle);
why: NULL is not a duplicate of NULL.
