title: A default is dropped
verdict: breaking
area: default
migration: ALTER TABLE transfers ALTER COLUMN memo DROP DEFAULT;
breaks: { transfer once: error }
why: An INSERT that does not name the column fails.
