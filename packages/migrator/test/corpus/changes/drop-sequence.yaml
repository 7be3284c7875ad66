title: A sequence is dropped
verdict: breaking
area: table
migration: DROP SEQUENCE receipt_numbers;
breaks: { receipt: error }
why: Receipts can't be numbered any more.
