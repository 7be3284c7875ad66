title: A unique index forbids what the old version does
verdict: breaking
area: index
migration: ALTER TABLE accounts ADD UNIQUE KEY accounts_one_of_kind (member_id, kind);
breaks: { account open: error }
why: A second account of a kind was allowed.
