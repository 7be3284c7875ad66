title: A unique key takes more texts for equal
verdict: breaking
area: charset
migration: ALTER TABLE settings MODIFY COLUMN name VARCHAR(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_unicode_520_ci NOT NULL;
proof:
  - sql: INSERT INTO settings (name, value) VALUES (?, '1'), (?, '2')
    params: [{ varchar: masse }, { varchar: maße }]
    how: error
why: utf8mb4_general_ci keeps ss and ß apart, this collation does not.
