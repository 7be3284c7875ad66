title: A view gets a further column
verdict: safe
area: view
migration: |
  CREATE OR REPLACE VIEW member_balances AS
    SELECT m.id AS member_id, m.name, a.number, a.balance_cents, a.credit_limit_cents
    FROM members m JOIN accounts a ON a.member_id = m.id;
why: SELECT * returns one more column, which is tolerated.
