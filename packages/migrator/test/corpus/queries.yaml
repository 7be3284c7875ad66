# What the old version sends. A parameter is a type and a value; `check` shows what a write has done.

member by email:
  sql: SELECT id, name, status, is_admin FROM members WHERE email = ?
  params: [{ varchar: anna@example.org }]
member whole:
  sql: SELECT * FROM members WHERE id = ?
  params: [{ bigint: 1 }]
members by name:
  sql: SELECT id, name FROM members WHERE name LIKE ? ORDER BY name, id
  params: [{ varchar: 'a%' }]
members in order:
  sql: SELECT name FROM members ORDER BY name, id
  params: []
member named:
  sql: SELECT id FROM members WHERE name = ?
  params: [{ varchar: ZOE }]
members of a status:
  sql: SELECT id, email, phone FROM members FORCE INDEX (members_status) WHERE status = ? ORDER BY created_at, id LIMIT 20
  params: [{ varchar: active }]
birthdays:
  sql: SELECT name, birthday FROM members WHERE MONTH(birthday) = ? ORDER BY DAY(birthday)
  params: [{ int: 3 }]
member register:
  sql: INSERT INTO members (email, name) VALUES (?, ?)
  params: [{ varchar: New@Example.org }, { varchar: Nadia Neu }]
  check: SELECT email, name, status, language, interests, is_admin FROM members WHERE name = 'Nadia Neu'
member change:
  sql: UPDATE members SET name = ?, phone = ?, notes = ? WHERE id = ?
  params:
    [{ varchar: 'Bernd Öst 日本' }, { 'null': varchar }, { text: 'prefers the telephone' }, { bigint: 2 }]
  check: SELECT name, phone, notes, updated_at > '2025-12-31' AS touched FROM members WHERE id = 2
member suspend:
  sql: UPDATE members SET status = 'suspended' WHERE id = ? AND status = 'active'
  params: [{ bigint: 2 }]
  check: SELECT status FROM members WHERE id = 2
member interests:
  sql: UPDATE members SET interests = ? WHERE id = ?
  params: [{ varchar: 'garden,transport' }, { bigint: 3 }]
  check: SELECT interests FROM members WHERE id = 3
member erase:
  sql: DELETE FROM members WHERE id = ?
  params: [{ bigint: 5 }]
  check: SELECT (SELECT COUNT(*) FROM members WHERE id = 5) AS members
account of member:
  sql: SELECT id, number, balance_cents, credit_limit_cents, version, opened_on FROM accounts WHERE member_id = ? AND kind = 'personal'
  params: [{ bigint: 1 }]
account by number:
  sql: SELECT a.*, m.name FROM accounts a LEFT JOIN members m ON m.id = a.member_id WHERE a.number = ?
  params: [{ varchar: P000000002 }]
account owner:
  sql: SELECT number, name FROM accounts JOIN members ON members.id = member_id WHERE accounts.id = ?
  params: [{ int: 3 }]
member with account:
  sql: SELECT m.*, a.* FROM members m JOIN accounts a ON a.member_id = m.id WHERE m.id = ?
  params: [{ bigint: 3 }]
account open:
  sql: INSERT INTO accounts (member_id, kind, number) VALUES (?, ?, ?)
  params: [{ bigint: 1 }, { varchar: personal }, { varchar: P000000099 }]
  check: SELECT member_id, kind, balance_cents, credit_limit_cents, version FROM accounts WHERE number = 'P000000099'
account adjust:
  sql: UPDATE accounts SET balance_cents = balance_cents + ? WHERE id = ? AND version = ?
  params: [{ bigint: -600 }, { int: 3 }, { int: 7 }]
  check: SELECT balance_cents, version FROM accounts WHERE id = 3
transfer add:
  sql: INSERT INTO transfers (from_account, to_account, cents, memo, category_id, idempotency_key) VALUES (?, ?, ?, ?, ?, ?)
  params:
    [
      { int: 2 },
      { int: 5 },
      { bigint: 2500 },
      { varchar: '  Help with moving the furniture of the whole house  ' },
      { int: 4 },
      { varchar: key-9 },
    ]
  check: SELECT t.cents, t.fee_cents, t.memo, t.state, e.account_id, e.cents AS booked FROM transfers t LEFT JOIN transfer_entries e ON e.transfer_id = t.id WHERE t.idempotency_key = 'key-9' ORDER BY e.account_id
transfer once:
  sql: INSERT INTO transfers (from_account, to_account, cents, idempotency_key) VALUES (?, ?, ?, ?) ON DUPLICATE KEY UPDATE id = LAST_INSERT_ID(id)
  params: [{ int: 2 }, { int: 3 }, { bigint: 1500 }, { varchar: key-1 }]
  check: SELECT COUNT(*) AS transfers FROM transfers WHERE from_account = 2
transfer cancel:
  sql: UPDATE transfers SET state = 'cancelled' WHERE id = ? AND state = 'pending'
  params: [{ bigint: 3 }]
  check: SELECT state FROM transfers WHERE id = 3
transfer fee:
  sql: UPDATE transfers SET fee_cents = ? WHERE id = ?
  params: [{ int: 3 }, { bigint: 3 }]
  check: SELECT fee_cents FROM transfers WHERE id = 3
transfer book:
  sql: CALL book_transfer(?)
  params: [{ bigint: 3 }]
  check: SELECT t.state, t.fee_cents, a.balance_cents FROM transfers t JOIN accounts a ON a.id IN (t.from_account, t.to_account) WHERE t.id = 3 ORDER BY a.id
transfers of account:
  sql: SELECT t.id, t.cents, t.memo, t.state, t.booked_at, c.title FROM transfers t LEFT JOIN categories c ON c.id = t.category_id WHERE t.from_account = ? OR t.to_account = ? ORDER BY t.created_at DESC, t.id DESC LIMIT 20
  params: [{ int: 2 }, { int: 2 }]
transfer states:
  sql: SELECT state, COUNT(*) AS n, SUM(cents) AS cents FROM transfers GROUP BY state ORDER BY state
  params: []
transfers by month:
  sql: SELECT DATE_FORMAT(created_at, '%Y-%m') AS month, SUM(cents) AS cents FROM transfers WHERE state = 'booked' GROUP BY month ORDER BY month
  params: []
entries by account:
  sql: SELECT account_id, SUM(cents) AS cents FROM transfer_entries GROUP BY account_id ORDER BY account_id
  params: []
balances below:
  sql: SELECT member_id, name, number, balance_cents FROM member_balances WHERE balance_cents < ? ORDER BY member_id
  params: [{ bigint: 1000 }]
balance of member:
  sql: SELECT * FROM member_balances WHERE member_id = ?
  params: [{ bigint: 1 }]
offers of category:
  sql: SELECT id, title, price_cents, offered_by FROM open_offers WHERE category = ? ORDER BY id
  params: [{ varchar: gift }]
offers found:
  sql: SELECT id, title FROM offers WHERE MATCH (title, description) AGAINST (? IN BOOLEAN MODE) ORDER BY id
  params: [{ varchar: '+repairs' }]
offers near:
  sql: SELECT id, price_cents FROM offers WHERE JSON_VALUE(attributes, '$.distance') < ? ORDER BY id
  params: [{ int: 20 }]
offer add:
  sql: INSERT INTO offers (member_id, category_id, title, description, price_cents, attributes) VALUES (?, ?, ?, ?, ?, ?)
  params:
    [
      { bigint: 3 },
      { int: 2 },
      { varchar: Sewing },
      { text: 'Zips and buttons' },
      { int: 12000 },
      { json: '{"distance": 3}' },
    ]
  check: SELECT category_id, title, description, price_cents, attributes FROM offers WHERE title = 'Sewing'
offer remove:
  sql: DELETE FROM offers WHERE id = ? AND member_id = ?
  params: [{ int: 3 }, { bigint: 2 }]
  check: SELECT COUNT(*) AS offers FROM offers
categories:
  sql: SELECT id, code, title FROM categories ORDER BY position, title
  params: []
category by code:
  sql: SELECT id FROM categories WHERE code = ?
  params: [{ varchar: Garden }]
category add:
  sql: INSERT INTO categories VALUES (NULL, ?, ?, NULL, ?)
  params: [{ varchar: music }, { varchar: Music }, { int: 9 }]
  check: SELECT code, title, parent_id, position FROM categories WHERE code = 'music'
invitation add:
  sql: INSERT INTO invitations (token, email, invited_by) VALUES (?, ?, ?)
  params: [{ varchar: 7d1f3c9e-0000-4000-8000-000000000009 }, { varchar: aaron@example.org }, { bigint: 1 }]
  check: SELECT email, invited_by, used_at FROM invitations WHERE token LIKE '%9'
invitation use:
  sql: UPDATE invitations SET used_at = ? WHERE token = ? AND used_at IS NULL
  params: [{ datetime: '2025-06-01 10:00:00' }, { varchar: 7d1f3c9e-0000-4000-8000-000000000002 }]
  check: SELECT used_at FROM invitations ORDER BY token
invitation of member:
  sql: SELECT i.token, i.invited_by FROM members m JOIN invitations i ON i.email = m.email WHERE m.id = ?
  params: [{ bigint: 4 }]
settings:
  sql: SELECT * FROM settings
  params: []
setting:
  sql: SELECT value FROM settings WHERE name = ?
  params: [{ varchar: transfer.limit }]
setting save:
  sql: REPLACE INTO settings (name, value) VALUES (?, ?)
  params: [{ varchar: transfer.limit }, { varchar: '200000' }]
  check: SELECT value FROM settings WHERE name = 'transfer.limit'
rate of day:
  sql: SELECT rate FROM exchange_rates WHERE currency = ? AND valid_from <= ? ORDER BY valid_from DESC LIMIT 1
  params: [{ varchar: EUR }, { date: '2025-08-01' }]
rate save:
  sql: INSERT INTO exchange_rates VALUES (?, ?, ?) ON DUPLICATE KEY UPDATE rate = VALUES(rate)
  params: [{ varchar: EUR }, { date: '2025-07-01' }, { decimal: '1.171875' }]
  check: SELECT rate FROM exchange_rates WHERE valid_from = '2025-07-01'
audit write:
  sql: INSERT INTO audit_log (member_id, action, details, at) VALUES (?, ?, ?, ?)
  params: [{ bigint: 77 }, { varchar: logout }, { text: bye }, { datetime: '2026-06-01 10:00:00.250' }]
  check: SELECT member_id, action, details, at FROM audit_log WHERE action = 'logout'
audit read:
  sql: SELECT * FROM audit_log WHERE at >= ? ORDER BY id DESC LIMIT 50
  params: [{ datetime: '2025-05-01 00:00:00' }]
fee:
  sql: SELECT fee_of(?) AS fee
  params: [{ bigint: 2550 }]
receipt:
  sql: SELECT NEXT VALUE FOR receipt_numbers AS receipt
  params: []
