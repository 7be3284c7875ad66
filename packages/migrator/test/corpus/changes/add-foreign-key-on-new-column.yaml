title: A foreign key on a new column
verdict: safe
area: constraint
migration: |
  ALTER TABLE offers ADD COLUMN group_account INT UNSIGNED NULL,
    ADD CONSTRAINT offers_group_account FOREIGN KEY (group_account) REFERENCES accounts (id);
why: The old version leaves the column NULL, and never deletes accounts.
