title: A unique index on more than the primary key
verdict: safe
area: index
migration: ALTER TABLE offers ADD UNIQUE KEY offers_of_member (member_id, id);
why: The primary key alone keeps all rows apart.
