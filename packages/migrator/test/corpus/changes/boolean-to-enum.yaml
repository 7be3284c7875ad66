title: A flag becomes a role
verdict: breaking
area: type
migration: |
  ALTER TABLE members ADD COLUMN role ENUM('member', 'admin') NOT NULL DEFAULT 'member';
  UPDATE members SET role = 'admin', updated_at = updated_at WHERE is_admin;
  ALTER TABLE members DROP COLUMN is_admin;
breaks: { member by email: error, member whole: rows, member with account: rows }
why: The old flag is read by name.
