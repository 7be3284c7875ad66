title: The full text index of a search is dropped
verdict: breaking
area: index
migration: ALTER TABLE offers DROP KEY offers_text;
breaks: { offers found: error }
why: MATCH needs exactly that index.
