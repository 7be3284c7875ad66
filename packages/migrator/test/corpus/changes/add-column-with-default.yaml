title: A column with a default is added
verdict: safe
area: column
migration: ALTER TABLE transfers ADD COLUMN channel VARCHAR(20) NOT NULL DEFAULT 'web';
why: Old INSERTs get the default.
