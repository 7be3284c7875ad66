title: An index is dropped that a query names
verdict: breaking
area: index
migration: ALTER TABLE members DROP KEY members_status;
breaks: { members of a status: error }
why: FORCE INDEX fails without the index.
