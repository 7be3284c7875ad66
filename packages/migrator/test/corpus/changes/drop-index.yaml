title: An index is dropped
verdict: safe
area: index
migration: ALTER TABLE audit_log DROP KEY audit_log_at;
why: Queries mean the same, but are slower.
slower: [audit read]
