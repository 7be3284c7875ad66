title: A check on a new column
verdict: safe
area: constraint
migration: ALTER TABLE offers ADD COLUMN stars TINYINT UNSIGNED NULL, ADD CONSTRAINT offers_stars CHECK (stars BETWEEN 1 AND 5);
why: The old version leaves the column NULL.
