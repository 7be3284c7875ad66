title: A column is added that has no default and may not be NULL
verdict: breaking
area: column
migration: ALTER TABLE transfers ADD COLUMN channel VARCHAR(20) NOT NULL;
breaks: { transfer add: error, transfer once: error }
why: The INSERTs of the old version name no value for it.
