title: A foreign key is dropped
verdict: safe
area: constraint
migration: ALTER TABLE transfers DROP FOREIGN KEY transfers_category;
why: What was allowed stays allowed.
