# The load scenario for `holdfast capacity` and `holdfast drill`.

# 5,000 members, each of whom sends a request every 5 seconds.
users:
  count: 5000
  think: 5s
  data:
    email: load-${user}@example.org
  choices:
    memo:
      [
        Bread,
        'Two hours in the garden',
        'For the repair of the bicycle, with new brakes and a lamp that works',
      ]
  # The password is "holdfast", hashed at the lowest cost, because unlike real members these all log in at once.
  add:
    - >-
      INSERT INTO members (email, name, password_hash, balance_cents)
      SELECT CONCAT('load-', seq, '@example.org'), CONCAT('Member ', seq),
      '$scrypt$ln=4,r=8,p=1$AAAAAAAAAAAAAAAAAAAAAA$VnIs26vEN5b2eubhb5OHRxEn4rNWGr1n44VFpcCm9b8', 100000
      FROM seq_1_to_1000000 WHERE seq <= @users
  remove:
    - DELETE FROM transfers WHERE from_member IN (SELECT id FROM members WHERE email LIKE 'load-%@example.org')
    - DELETE FROM members WHERE email LIKE 'load-%@example.org'

headers:
  x-user: ${email} # the routing key
  authorization: Bearer ${token}

start:
  - method: POST
    path: /login/session
    headers: { content-type: application/json }
    body: '{ "email": "${email}", "password": "holdfast" }'
    status: 201
    keep: { token: token }

steps:
  - { name: use the session, path: /login/session, weight: 30 }
  - { name: look at the balance, path: /balance, weight: 40 }
  - { name: look at the transfers, path: /transfers, weight: 20 }
  - { name: open the page, path: /, weight: 2 } # a drill also loads its script and style
  - name: pay somebody
    weight: 10
    method: POST
    path: /transfers
    headers: { content-type: application/json, idempotency-key: 'load-${unique}' }
    body: '{ "to": "${other.email}", "cents": 1, "memo": "${memo}" }'
    status: 201

end:
  - { method: DELETE, path: /login/session, status: 204 }
