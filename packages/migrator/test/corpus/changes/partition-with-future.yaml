title: A log is partitioned by time, with a partition for the rest
verdict: safe
area: partition
migration: |
  ALTER TABLE audit_log DROP PRIMARY KEY, ADD PRIMARY KEY (id, at);
  ALTER TABLE audit_log PARTITION BY RANGE COLUMNS (at) (
    PARTITION p2025 VALUES LESS THAN ('2026-01-01'), PARTITION rest VALUES LESS THAN (MAXVALUE));
why: Every row has a place; the table is copied.
