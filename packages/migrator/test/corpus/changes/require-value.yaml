title: A column may not be NULL any more
verdict: breaking
area: column
migration: |
  UPDATE members SET phone = '', updated_at = updated_at WHERE phone IS NULL;
  ALTER TABLE members MODIFY COLUMN phone VARCHAR(30) NOT NULL DEFAULT '';
breaks: { member change: error, members of a status: rows }
why: The old version writes NULL and takes NULL for "none".
