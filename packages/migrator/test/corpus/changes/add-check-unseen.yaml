title: A check forbids what may be written
verdict: breaking
area: constraint
migration: ALTER TABLE transfers ADD CONSTRAINT transfers_limit CHECK (cents <= 100000);
proof:
  - sql: INSERT INTO transfers (from_account, to_account, cents) VALUES (?, ?, ?)
    params: [{ int: 2 }, { int: 3 }, { bigint: 100001 }]
    how: error
why: The recorded amounts are small, others need not be.
