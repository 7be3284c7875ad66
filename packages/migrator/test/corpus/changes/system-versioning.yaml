title: A table keeps its history
verdict: safe
area: table
migration: ALTER TABLE categories ADD SYSTEM VERSIONING;
why: Queries see the present rows only, and the columns of the history are hidden.
