title: A table is renamed without a view of its old name
verdict: breaking
area: table
migration: RENAME TABLE exchange_rates TO rates;
breaks: { rate of day: error, rate save: error }
why: The old name is gone.
