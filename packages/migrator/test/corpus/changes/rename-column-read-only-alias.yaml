title: A column is renamed, and its old name kept as a generated column
verdict: breaking
area: generated
migration: |
  ALTER TABLE settings RENAME COLUMN value TO content,
    ADD COLUMN value VARCHAR(1000) GENERATED ALWAYS AS (content) VIRTUAL;
breaks: { setting save: error }
why: Reading by the old name works, writing does not.
