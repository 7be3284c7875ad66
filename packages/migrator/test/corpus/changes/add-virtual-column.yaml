title: A computed column is added
verdict: safe
area: generated
migration: ALTER TABLE members ADD COLUMN email_domain VARCHAR(254) GENERATED ALWAYS AS (SUBSTRING_INDEX(email, '@', -1)) VIRTUAL;
why: It needs no value.
