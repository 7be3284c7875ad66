title: A trigger is dropped and made again
verdict: breaking
area: trigger
migration: |
  DROP TRIGGER accounts_version;
  CREATE TRIGGER accounts_version BEFORE UPDATE ON accounts FOR EACH ROW SET NEW.version = OLD.version + 1;
between: 1
breaks: { account adjust: effect }
why: What is written between the two statements keeps its version, and a concurrent change is lost.
