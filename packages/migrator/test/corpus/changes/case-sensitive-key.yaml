title: A key becomes case-sensitive
verdict: breaking
area: charset
migration: ALTER TABLE categories MODIFY COLUMN code VARCHAR(20) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL;
breaks: { category by code: rows }
why: The old version looks up codes in any case.
