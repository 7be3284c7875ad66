title: A column is declared with another display width
verdict: safe
area: type
migration: ALTER TABLE transfers MODIFY COLUMN fee_cents INT(8) NOT NULL DEFAULT 0;
why: The width limits nothing.
