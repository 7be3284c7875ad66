title: A procedure is dropped and made again
verdict: breaking
area: routine
migration: |
  DROP FUNCTION fee_of;
  CREATE FUNCTION fee_of(amount BIGINT) RETURNS INT DETERMINISTIC RETURN IF(amount < 200, 1, FLOOR(amount / 100));
between: 1
breaks: { fee: error, transfer book: error }
why: Between the two statements there is no function, nor what calls it.
