title: A trigger is dropped because the new version does its work
verdict: breaking
area: trigger
migration: DROP TRIGGER transfers_entries;
breaks: { transfer add: effect }
why: What the old version writes gets no entries.
