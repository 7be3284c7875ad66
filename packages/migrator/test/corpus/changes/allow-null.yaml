title: A column may be NULL from now on
verdict: safe
area: column
migration: ALTER TABLE accounts MODIFY COLUMN opened_on DATE NULL DEFAULT '2024-01-01';
why: The old version goes on writing values. Whoever writes NULL must think of it.
