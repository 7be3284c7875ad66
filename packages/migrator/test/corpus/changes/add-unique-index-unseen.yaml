title: A unique index forbids what the old version may do
verdict: breaking
area: index
migration: CREATE UNIQUE INDEX offers_once ON offers (member_id, title);
proof:
  - sql: INSERT INTO offers (member_id, title) VALUES (?, ?)
    params: [{ bigint: 1 }, { varchar: Mowing lawns }]
    how: error
why: The recorded rows differ, others need not.
