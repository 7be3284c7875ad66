title: One side of a join gets another collation
verdict: breaking
area: charset
migration: ALTER TABLE invitations MODIFY COLUMN email VARCHAR(254) CHARACTER SET utf8mb4 COLLATE utf8mb4_unicode_ci NOT NULL;
breaks: { invitation of member: error }
why: Two columns of different collations can't be compared.
