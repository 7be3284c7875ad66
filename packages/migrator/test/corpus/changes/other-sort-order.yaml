title: Names get another collation
verdict: breaking
area: charset
migration: ALTER TABLE members MODIFY COLUMN name VARCHAR(100) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL;
breaks: { members in order: rows, members by name: rows, member named: rows }
why: Sorting, searching and equality change.
