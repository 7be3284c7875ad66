title: A value is added at the end of an ENUM
verdict: safe
area: enum
migration: ALTER TABLE transfers MODIFY COLUMN state ENUM('pending', 'booked', 'cancelled', 'disputed') NOT NULL DEFAULT 'pending';
why: The old values keep their places. Whoever writes the new one must think of the old version.
