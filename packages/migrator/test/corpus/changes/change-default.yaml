title: A default changes
verdict: breaking
area: default
migration: ALTER TABLE accounts ALTER COLUMN credit_limit_cents SET DEFAULT 0;
breaks: { account open: effect }
why: The old version opens accounts without naming the limit.
