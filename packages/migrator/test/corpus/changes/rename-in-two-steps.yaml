title: A rebuilt table takes the place of the old one in two steps
verdict: breaking
area: table
migration: |
  CREATE TABLE settings_new (name VARCHAR(64) NOT NULL PRIMARY KEY, value VARCHAR(4000) NOT NULL) DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci;
  INSERT INTO settings_new SELECT name, value FROM settings;
  RENAME TABLE settings TO settings_old;
  RENAME TABLE settings_new TO settings;
between: 3
breaks: { setting: error, setting save: error, settings: error }
why: Between the two renames there is no table. What is written while the rows are copied is lost, too.
