title: Columns move to a table of their own
verdict: breaking
area: table
migration: |
  CREATE TABLE member_notes (member_id BIGINT UNSIGNED NOT NULL PRIMARY KEY, notes TEXT NOT NULL);
  INSERT INTO member_notes SELECT id, notes FROM members WHERE notes IS NOT NULL;
  ALTER TABLE members DROP COLUMN notes;
breaks: { member change: error, member whole: rows, member with account: rows }
why: The old version reads and writes them where they were.
