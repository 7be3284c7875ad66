title: A member is taken from a SET
verdict: breaking
area: enum
migration: |
  UPDATE members SET interests = TRIM(BOTH ',' FROM REPLACE(CONCAT(',', interests, ','), ',transport,', ',')), updated_at = updated_at;
  ALTER TABLE members MODIFY COLUMN interests SET('garden', 'repair', 'cooking', 'care') NOT NULL DEFAULT '';
breaks: { member interests: error }
why: It is still written.
