title: A check of what another check and the type have required before
verdict: safe
area: constraint
migration: ALTER TABLE transfers ADD CONSTRAINT transfers_not_zero CHECK (cents <> 0);
why: cents > 0 is checked already.
