title: A table is rebuilt beside and swapped in, its trigger forgotten
verdict: breaking
area: trigger
migration: |
  CREATE TABLE accounts_new LIKE accounts;
  ALTER TABLE accounts_new ADD COLUMN currency CHAR(3) CHARACTER SET ascii NOT NULL DEFAULT 'EUR';
  INSERT INTO accounts_new (id, member_id, kind, number, balance_cents, credit_limit_cents, version, opened_on)
    SELECT id, member_id, kind, number, balance_cents, credit_limit_cents, version, opened_on FROM accounts;
  SET foreign_key_checks = 0;
  DROP TABLE accounts;
  RENAME TABLE accounts_new TO accounts;
breaks: { account adjust: effect }
why: CREATE TABLE ... LIKE copies no trigger, so the version is not counted up any more.
