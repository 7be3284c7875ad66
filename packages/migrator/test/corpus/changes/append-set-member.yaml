title: A member is added at the end of a SET
verdict: safe
area: enum
migration: ALTER TABLE members MODIFY COLUMN interests SET('garden', 'repair', 'cooking', 'care', 'transport', 'music') NOT NULL DEFAULT '';
why: The old members keep their places.
