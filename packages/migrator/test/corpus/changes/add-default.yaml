title: A column gets a default that had none
verdict: safe
area: default
migration: ALTER TABLE settings ALTER COLUMN value SET DEFAULT '';
why: Old INSERTs name a value.
