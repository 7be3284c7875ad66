title: Cents become a decimal number
verdict: breaking
area: type
migration: ALTER TABLE offers MODIFY COLUMN price_cents DECIMAL(10, 2) NULL;
breaks: { offers near: rows, offer add: effect }
why: A client gets a text instead of a number.
