title: A unique index is replaced by one of the same columns
verdict: safe
area: index
migration: ALTER TABLE transfers ADD UNIQUE KEY transfers_idempotent (from_account, idempotency_key), DROP KEY transfers_once;
why: ON DUPLICATE KEY does not care about its name.
