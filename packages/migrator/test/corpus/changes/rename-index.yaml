title: An index is renamed
verdict: safe
area: index
migration: ALTER TABLE members RENAME INDEX members_name TO members_by_name;
why: No query names it.
