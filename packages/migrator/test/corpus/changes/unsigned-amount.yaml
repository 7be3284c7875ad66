title: A column that may be negative becomes unsigned
verdict: breaking
area: type
migration: |
  ALTER TABLE accounts DROP CONSTRAINT accounts_limit;
  UPDATE accounts SET balance_cents = 500 WHERE id = 3;
  ALTER TABLE accounts MODIFY COLUMN balance_cents BIGINT UNSIGNED NOT NULL DEFAULT 0;
breaks: { account adjust: effect, balances below: rows }
proof:
  - sql: UPDATE accounts SET balance_cents = balance_cents - ? WHERE id = ?
    params: [{ bigint: 100 }, { int: 4 }]
    how: error
why: A balance below zero is out of range.
