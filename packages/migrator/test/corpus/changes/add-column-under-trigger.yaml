title: A column is added to a table that a trigger fills without naming columns
verdict: breaking
area: trigger
migration: ALTER TABLE transfer_entries ADD COLUMN booked_at DATETIME NULL;
breaks: { transfer add: error }
why: The trigger's INSERT has too few values; no query of the application names the table.
