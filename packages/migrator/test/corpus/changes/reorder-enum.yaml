title: The values of an ENUM change their order
verdict: breaking
area: enum
migration: ALTER TABLE transfers MODIFY COLUMN state ENUM('booked', 'cancelled', 'pending') NOT NULL DEFAULT 'pending';
breaks: { transfer states: rows }
why: An ENUM is sorted by the position of its values.
