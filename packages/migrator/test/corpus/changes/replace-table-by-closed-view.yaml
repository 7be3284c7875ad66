title: A table becomes a view that can't be written to
verdict: breaking
area: view
migration: |
  RENAME TABLE categories TO topics;
  CREATE VIEW categories AS SELECT DISTINCT id, code, title, parent_id, position FROM topics;
breaks: { category add: error }
why: A view with DISTINCT can be read only.
