title: A whole table is converted to another collation
verdict: breaking
area: charset
migration: ALTER TABLE members CONVERT TO CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin;
breaks: { members in order: rows, members by name: rows, member named: rows }
why: Sorting, searching and equality of all its texts change.
