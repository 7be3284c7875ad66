title: A value of an ENUM gets another name
verdict: breaking
area: enum
migration: |
  ALTER TABLE members MODIFY COLUMN status ENUM('invited', 'active', 'suspended', 'left', 'paused') NOT NULL DEFAULT 'invited';
  UPDATE members SET status = 'paused', updated_at = updated_at WHERE status = 'suspended';
  ALTER TABLE members MODIFY COLUMN status ENUM('invited', 'active', 'paused', 'left') NOT NULL DEFAULT 'invited';
breaks: { member suspend: error, member with account: rows }
why: The old name is written and expected.
