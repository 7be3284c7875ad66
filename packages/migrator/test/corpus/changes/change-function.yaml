title: A function computes something else
verdict: breaking
area: routine
migration: |
  CREATE OR REPLACE FUNCTION fee_of(amount BIGINT) RETURNS INT DETERMINISTIC RETURN GREATEST(2, amount DIV 50);
breaks: { fee: rows, transfer book: effect }
why: The old version charges the new fee before anyone has been told.
