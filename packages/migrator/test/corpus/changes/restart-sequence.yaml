title: A sequence starts again
verdict: breaking
area: data
migration: ALTER SEQUENCE receipt_numbers RESTART 1;
breaks: { receipt: rows }
why: Numbers are given a second time.
