title: A new column is filled without touching the times of change
verdict: safe
area: data
phase: backfill
migration: |
  ALTER TABLE members ADD COLUMN name_key VARCHAR(100) NULL;
  UPDATE members SET name_key = LOWER(name), updated_at = updated_at;
why: updated_at is set to itself, so ON UPDATE leaves it.
