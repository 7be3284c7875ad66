title: An index is added
verdict: safe
area: index
migration: CREATE INDEX transfers_state ON transfers (state, created_at);
why: Queries mean the same.
