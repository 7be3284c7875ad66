title: A table is rebuilt
verdict: safe
area: table
migration: ALTER TABLE transfers ENGINE = InnoDB, FORCE;
why: Nothing but its place on the disk changes.
