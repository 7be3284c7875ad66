title: A table is renamed, and then a view gets its old name
verdict: breaking
area: view
migration: |
  RENAME TABLE settings TO community_settings;
  CREATE VIEW settings AS SELECT name, value FROM community_settings;
between: 1
breaks: { setting: error, setting save: error, settings: error }
why: Between the two statements there is nothing of that name. Only the end is safe, and the old version runs on meanwhile.
