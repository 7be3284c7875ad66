title: Deleting stops where it went on to the rows below
verdict: breaking
area: constraint
migration: |
  ALTER TABLE offers DROP FOREIGN KEY offers_owner;
  ALTER TABLE offers ADD CONSTRAINT offers_owner FOREIGN KEY (member_id) REFERENCES members (id);
breaks: { member erase: error }
why: A member with offers can't be erased any more.
