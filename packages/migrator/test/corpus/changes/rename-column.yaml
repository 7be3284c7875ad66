title: A column is renamed
verdict: breaking
area: column
migration: ALTER TABLE categories RENAME COLUMN title TO name;
breaks: { categories: error, transfers of account: error }
why: Reading by the old name fails; an INSERT without names goes on.
