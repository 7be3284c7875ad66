title: A rebuilt table takes the place of one that nobody writes to
verdict: safe
area: table
replaces: [category add]
migration: |
  CREATE TABLE categories_new LIKE categories;
  ALTER TABLE categories_new MODIFY COLUMN title VARCHAR(200) NOT NULL;
  INSERT INTO categories_new SELECT * FROM categories;
  ALTER TABLE transfers DROP FOREIGN KEY transfers_category;
  RENAME TABLE categories TO categories_old, categories_new TO categories;
why: One RENAME of both tables leaves no gap, and no recorded query writes to the table.
