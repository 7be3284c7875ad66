title: A column that nobody writes becomes shorter
verdict: safe
area: type
migration: ALTER TABLE offers MODIFY COLUMN unit VARCHAR(10) CHARACTER SET latin1 NOT NULL DEFAULT 'hour';
why: Its default fits, and no query names it.
