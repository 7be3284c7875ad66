title: The old column goes after the version that is recorded has moved to the new one
verdict: safe
area: column
phase: contract
schema: |
  ALTER TABLE invitations ADD COLUMN inviter BIGINT UNSIGNED NULL;
  UPDATE invitations SET inviter = invited_by;
replaces: [invitation add, invitation of member]
queries:
  invitation add by inviter:
    sql: INSERT INTO invitations (token, email, inviter) VALUES (?, ?, ?)
    params: [{ varchar: 7d1f3c9e-0000-4000-8000-000000000009 }, { varchar: aaron@example.org }, { bigint: 1 }]
    check: SELECT email, inviter, used_at FROM invitations WHERE token LIKE '%9'
migration: ALTER TABLE invitations DROP COLUMN invited_by;
why: The recorded queries use the new column only.
