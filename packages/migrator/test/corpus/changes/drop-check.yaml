title: A check is dropped
verdict: safe
area: constraint
migration: ALTER TABLE accounts DROP CONSTRAINT accounts_limit;
why: What was allowed stays allowed.
