title: A value that is written is taken from an ENUM
verdict: breaking
area: enum
migration: |
  DELETE FROM transfers WHERE state = 'cancelled';
  ALTER TABLE transfers MODIFY COLUMN state ENUM('pending', 'booked') NOT NULL DEFAULT 'pending';
breaks: { transfer cancel: error, transfer states: rows, transfers of account: rows }
why: The old version still cancels transfers.
