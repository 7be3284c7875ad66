title: A column that nobody reads gets another collation
verdict: safe
area: charset
migration: ALTER TABLE offers MODIFY COLUMN unit VARCHAR(20) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL DEFAULT 'hour';
why: No query depends on it.
