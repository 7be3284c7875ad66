title: A column moves in steps, and triggers keep both places alike
verdict: safe
area: trigger
phase: expand
migration: |
  ALTER TABLE members ADD COLUMN full_name VARCHAR(200) NULL;
  CREATE TRIGGER members_full_name_insert BEFORE INSERT ON members FOR EACH ROW SET NEW.full_name = COALESCE(NEW.full_name, NEW.name);
  CREATE TRIGGER members_full_name_update BEFORE UPDATE ON members FOR EACH ROW SET NEW.full_name = IF(NEW.name <=> OLD.name, NEW.full_name, NEW.name);
why: The old version goes on with the old column.
