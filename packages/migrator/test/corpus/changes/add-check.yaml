title: A check forbids what is written
verdict: breaking
area: constraint
migration: ALTER TABLE offers ADD CONSTRAINT offers_affordable CHECK (price_cents <= 10000);
breaks: { offer add: error }
why: The old version allows higher prices.
