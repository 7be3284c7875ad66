title: A text becomes JSON
verdict: breaking
area: constraint
migration: |
  UPDATE audit_log SET details = JSON_QUOTE(details) WHERE NOT JSON_VALID(details);
  ALTER TABLE audit_log MODIFY COLUMN details JSON NULL;
breaks: { audit write: error, audit read: rows }
why: JSON is a text with a check, and plain text fails it.
