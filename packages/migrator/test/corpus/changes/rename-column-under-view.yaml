title: A column below a view is renamed, the view forgotten
verdict: breaking
area: view
migration: ALTER TABLE accounts RENAME COLUMN number TO account_number;
breaks:
  {
    account of member: error,
    account by number: error,
    account owner: error,
    account open: error,
    balances below: error,
    balance of member: error,
    member with account: rows,
  }
why: The view is invalid, which only shows when it is read.
