title: A table is partitioned by a time that ends
verdict: breaking
area: partition
migration: |
  ALTER TABLE audit_log DROP PRIMARY KEY, ADD PRIMARY KEY (id, at);
  ALTER TABLE audit_log PARTITION BY RANGE COLUMNS (at) (
    PARTITION p2025 VALUES LESS THAN ('2026-01-01'), PARTITION p2026 VALUES LESS THAN ('2026-06-01'));
breaks: { audit write: error }
why: There is no partition for what is written later.
