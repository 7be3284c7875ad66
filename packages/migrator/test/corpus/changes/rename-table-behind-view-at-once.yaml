title: A table is renamed, and a view gets its old name in the same statement
verdict: safe
area: view
migration: |
  CREATE TABLE community_settings LIKE settings;
  CREATE VIEW settings_view AS SELECT name, value FROM community_settings;
  RENAME TABLE community_settings TO unused, settings TO community_settings, settings_view TO settings;
  DROP TABLE unused;
why: A plain view of one table can be read and written, by REPLACE too, and one RENAME leaves no gap.
