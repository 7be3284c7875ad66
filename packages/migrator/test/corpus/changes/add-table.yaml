title: A table is added
verdict: safe
area: table
migration: |
  CREATE TABLE groups_of_members (id INT UNSIGNED NOT NULL AUTO_INCREMENT PRIMARY KEY, name VARCHAR(100) NOT NULL);
  CREATE TABLE group_members (group_id INT UNSIGNED NOT NULL, member_id BIGINT UNSIGNED NOT NULL, PRIMARY KEY (group_id, member_id));
why: The old version knows nothing of it.
