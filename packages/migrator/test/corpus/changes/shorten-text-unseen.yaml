title: A text column is made shorter than what might be written to it
verdict: breaking
area: type
migration: ALTER TABLE offers MODIFY COLUMN title VARCHAR(30) NOT NULL;
proof:
  - sql: INSERT INTO offers (member_id, title) VALUES (?, ?)
    params: [{ bigint: 3 }, { varchar: A set of six wooden garden chairs }]
    how: error
why: The recorded values fit, others that were allowed do not.
