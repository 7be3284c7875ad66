title: A stored computed column is added
verdict: safe
area: generated
migration: ALTER TABLE accounts ADD COLUMN available_cents BIGINT GENERATED ALWAYS AS (balance_cents + credit_limit_cents) STORED;
why: It needs no value; the table is copied.
