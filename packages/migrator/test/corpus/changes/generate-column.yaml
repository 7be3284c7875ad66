title: A column that is written becomes a generated one
verdict: breaking
area: generated
migration: |
  ALTER TABLE transfers DROP COLUMN fee_cents,
    ADD COLUMN fee_cents INT GENERATED ALWAYS AS (GREATEST(1, cents DIV 100)) STORED;
breaks: { transfer fee: error, transfer book: error, transfer add: effect }
why: A generated column can't be written to.
