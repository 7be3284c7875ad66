title: An integer column gets a larger type
verdict: safe
area: type
migration: ALTER TABLE accounts MODIFY COLUMN credit_limit_cents BIGINT NOT NULL DEFAULT 10000;
why: All old values fit, and a client gets the same number.
