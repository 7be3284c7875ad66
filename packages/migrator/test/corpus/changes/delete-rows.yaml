title: Rows are deleted that the old version still shows
verdict: breaking
area: data
migration: DELETE FROM transfers WHERE state = 'cancelled';
breaks: { transfer states: rows, transfers of account: rows }
why: The old version lists them.
