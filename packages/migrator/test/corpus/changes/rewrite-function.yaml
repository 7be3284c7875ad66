title: A function is written in another way
verdict: safe
area: routine
migration: |
  CREATE OR REPLACE FUNCTION fee_of(amount BIGINT) RETURNS INT DETERMINISTIC
    RETURN IF(amount < 200, 1, FLOOR(amount / 100));
why: It computes the same.
