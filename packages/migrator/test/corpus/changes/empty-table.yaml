title: A table is emptied to be filled again
verdict: breaking
area: data
migration: |
  TRUNCATE TABLE settings;
  INSERT INTO settings (name, value) VALUES ('community.name', 'Tauschring Nord'), ('transfer.limit', '100000');
between: 1
breaks: { setting: rows, setting save: effect, settings: rows }
why: In between the old version finds no settings.
