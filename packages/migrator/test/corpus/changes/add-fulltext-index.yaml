title: A further full text index is added
verdict: safe
area: index
migration: ALTER TABLE offers ADD FULLTEXT KEY offers_title (title);
why: The search uses the index of its own columns; the table is locked for writing meanwhile.
