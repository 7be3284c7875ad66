title: A column gets a larger character set
verdict: safe
area: charset
migration: ALTER TABLE audit_log MODIFY COLUMN action VARCHAR(40) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL;
why: All old values fit, and no query compares the column with another.
