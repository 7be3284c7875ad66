title: A view is added
verdict: safe
area: view
migration: CREATE VIEW booked_transfers AS SELECT * FROM transfers WHERE state = 'booked';
why: The old version knows nothing of it.
