title: An account gets a right
verdict: safe
area: table
migration: |
  CREATE ROLE IF NOT EXISTS corpus_reader;
  GRANT SELECT ON members TO corpus_reader;
why: The schema stays as it is.
