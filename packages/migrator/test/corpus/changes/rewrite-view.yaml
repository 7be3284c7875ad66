title: A view is written in another way
verdict: safe
area: view
migration: |
  CREATE OR REPLACE VIEW member_balances AS
    SELECT a.member_id, m.name, a.number, a.balance_cents FROM accounts a JOIN members m ON m.id = a.member_id;
why: It means the same.
