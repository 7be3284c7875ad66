title: An event is dropped
verdict: safe
area: routine
migration: DROP EVENT forget_invitations;
why: No query depends on it.
