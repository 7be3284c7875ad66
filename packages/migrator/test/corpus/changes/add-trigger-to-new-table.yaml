title: A trigger keeps a history in a new table
verdict: safe
area: trigger
migration: |
  CREATE TABLE member_history (id BIGINT UNSIGNED NOT NULL AUTO_INCREMENT PRIMARY KEY, member_id BIGINT UNSIGNED NOT NULL, name VARCHAR(100) NOT NULL, at DATETIME(3) NOT NULL);
  CREATE TRIGGER members_history AFTER UPDATE ON members FOR EACH ROW
    INSERT INTO member_history (member_id, name, at) VALUES (OLD.id, OLD.name, NOW(3));
why: What the old version sees does not change.
