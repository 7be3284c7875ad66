title: An old partition is dropped while it is still read
verdict: breaking
area: partition
schema: |
  ALTER TABLE audit_log DROP PRIMARY KEY, ADD PRIMARY KEY (id, at);
  ALTER TABLE audit_log PARTITION BY RANGE COLUMNS (at) (
    PARTITION p2025 VALUES LESS THAN ('2026-01-01'), PARTITION rest VALUES LESS THAN (MAXVALUE));
migration: ALTER TABLE audit_log DROP PARTITION p2025;
breaks: { audit read: rows }
why: The rows go with the partition.
