title: A table in use is dropped
verdict: breaking
area: table
migration: DROP TABLE invitations;
breaks: { invitation add: error, invitation use: error, invitation of member: error }
why: The table is gone.
