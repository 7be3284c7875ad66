title: A date becomes a point in time
verdict: breaking
area: type
migration: ALTER TABLE accounts MODIFY COLUMN opened_on DATETIME NOT NULL DEFAULT '2024-01-01';
breaks: { account of member: rows, account by number: rows, member with account: rows }
why: The value comes back in another form.
