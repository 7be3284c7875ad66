title: A time of change is not kept any more
verdict: breaking
area: default
migration: ALTER TABLE members MODIFY COLUMN updated_at DATETIME(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3);
breaks: { member change: effect }
why: The old version relies on ON UPDATE.
