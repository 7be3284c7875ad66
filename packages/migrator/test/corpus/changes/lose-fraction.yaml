title: A time loses its milliseconds
verdict: breaking
area: type
migration: ALTER TABLE audit_log MODIFY COLUMN at DATETIME NOT NULL;
breaks: { audit read: rows, audit write: effect }
why: What is written is not what is read.
