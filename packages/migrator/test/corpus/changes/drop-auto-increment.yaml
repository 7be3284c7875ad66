title: Numbers are not given automatically any more
verdict: breaking
area: default
migration: ALTER TABLE audit_log MODIFY COLUMN id BIGINT UNSIGNED NOT NULL;
breaks: { audit write: error }
why: The INSERT names no number.
