title: A foreign key stands against deleting
verdict: breaking
area: constraint
migration: |
  ALTER TABLE invitations ADD CONSTRAINT invitations_inviter FOREIGN KEY (invited_by) REFERENCES members (id);
proof:
  - sql: INSERT INTO invitations (token, email, invited_by) VALUES (?, ?, ?)
    params: [{ varchar: 7d1f3c9e-0000-4000-8000-000000000010 }, { varchar: x@example.org }, { bigint: 99 }]
    how: error
why: Inviting members were never checked.
