title: A natural primary key gives way to a number
verdict: breaking
area: index
migration: |
  ALTER TABLE settings DROP PRIMARY KEY, ADD COLUMN id INT UNSIGNED NOT NULL AUTO_INCREMENT PRIMARY KEY FIRST, ADD KEY settings_name (name);
breaks: { setting save: effect }
why: REPLACE finds no duplicate any more and adds a row.
