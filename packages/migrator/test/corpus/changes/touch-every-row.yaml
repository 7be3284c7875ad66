title: A backfill counts as a change of every member
verdict: breaking
area: data
migration: |
  ALTER TABLE members ADD COLUMN name_key VARCHAR(100) NULL;
  UPDATE members SET name_key = LOWER(name);
breaks: { member whole: rows, member with account: rows }
why: ON UPDATE sets updated_at, by which others know what is new.
