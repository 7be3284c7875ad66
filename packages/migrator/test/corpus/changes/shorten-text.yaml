title: A text column is made shorter than what is written to it
verdict: breaking
area: type
migration: ALTER TABLE transfers MODIFY COLUMN memo VARCHAR(40) NOT NULL DEFAULT '';
breaks: { transfer add: error }
why: Longer texts are refused.
