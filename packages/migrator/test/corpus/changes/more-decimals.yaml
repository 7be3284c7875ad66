title: A rate allows larger numbers
verdict: safe
area: type
migration: ALTER TABLE exchange_rates MODIFY COLUMN rate DECIMAL(16, 6) NOT NULL;
why: The decimals stay the same.
