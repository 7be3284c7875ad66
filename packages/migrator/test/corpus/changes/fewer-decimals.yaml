title: A rate loses decimals
verdict: breaking
area: type
migration: ALTER TABLE exchange_rates MODIFY COLUMN rate DECIMAL(12, 4) NOT NULL;
breaks: { rate of day: rows, rate save: effect }
why: Rates are rounded, with nothing but a note.
