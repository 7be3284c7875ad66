title: A unique index is dropped that ON DUPLICATE KEY relies on
verdict: breaking
area: index
migration: |
  ALTER TABLE transfers ADD KEY transfers_from (from_account, idempotency_key), DROP KEY transfers_once;
breaks: { transfer once: effect }
why: A repeated request is executed again.
