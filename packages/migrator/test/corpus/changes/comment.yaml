title: Comments are added
verdict: safe
area: table
migration: |
  ALTER TABLE accounts COMMENT = 'One for each purpose of a member', ALGORITHM = INSTANT;
  ALTER TABLE accounts MODIFY COLUMN version INT UNSIGNED NOT NULL DEFAULT 0 COMMENT 'counted up by a trigger';
why: Queries mean the same.
