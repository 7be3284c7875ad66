title: Amounts are converted to another unit
verdict: breaking
area: data
migration: |
  ALTER TABLE accounts DROP CONSTRAINT accounts_limit;
  UPDATE accounts SET balance_cents = balance_cents DIV 100;
breaks:
  {
    account of member: rows,
    account by number: rows,
    account adjust: effect,
    balances below: rows,
    balance of member: rows,
    transfer book: effect,
    member with account: rows,
  }
why: The old version goes on in cents.
