title: What is there already is declared again
verdict: safe
area: table
migration: |
  CREATE TABLE IF NOT EXISTS settings (name VARCHAR(64) NOT NULL PRIMARY KEY, value TEXT NOT NULL);
  ALTER TABLE members ADD COLUMN IF NOT EXISTS phone VARCHAR(30) NULL;
  DROP TABLE IF EXISTS no_such_table;
why: Nothing changes.
