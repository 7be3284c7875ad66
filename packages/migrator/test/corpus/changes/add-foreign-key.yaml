title: A foreign key is added to a log
verdict: breaking
area: constraint
migration: |
  ALTER TABLE audit_log ADD CONSTRAINT audit_log_member FOREIGN KEY (member_id) REFERENCES members (id);
breaks: { audit write: error }
why: The log is also written for members who are gone.
