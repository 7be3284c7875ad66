title: An amount gets a smaller integer type
verdict: breaking
area: type
migration: ALTER TABLE transfers MODIFY COLUMN cents INT NOT NULL;
proof:
  - sql: INSERT INTO transfers (from_account, to_account, cents) VALUES (?, ?, ?)
    params: [{ int: 2 }, { int: 3 }, { bigint: 3000000000 }]
    how: error
why: Amounts above 21 million are refused.
