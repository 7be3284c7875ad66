title: A column is dropped that no query names
verdict: safe
area: column
phase: contract
migration: ALTER TABLE offers DROP COLUMN unit;
why: Nobody reads or writes it, and no query reads the table by SELECT *.
