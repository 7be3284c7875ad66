title: A view loses a column
verdict: breaking
area: view
migration: |
  CREATE OR REPLACE VIEW member_balances AS
    SELECT m.id AS member_id, m.name, a.balance_cents FROM members m JOIN accounts a ON a.member_id = m.id;
breaks: { balances below: error, balance of member: rows }
why: It is read by name and by SELECT *.
