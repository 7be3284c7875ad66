title: A unique index is dropped before its successor is made
verdict: breaking
area: index
migration: |
  ALTER TABLE transfers ADD KEY transfers_from (from_account), DROP KEY transfers_once;
  ALTER TABLE transfers ADD UNIQUE KEY transfers_idempotent (from_account, idempotency_key);
between: 1
breaks: { transfer once: effect }
why: A request that is repeated in between is executed twice, and then the second statement fails.
