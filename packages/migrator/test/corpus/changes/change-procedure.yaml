title: A procedure does less
verdict: breaking
area: routine
migration: |
  DELIMITER //
  CREATE OR REPLACE PROCEDURE book_transfer(IN which BIGINT UNSIGNED)
  BEGIN
    UPDATE transfers SET state = 'booked', booked_at = created_at WHERE id = which AND state = 'pending';
  END//
  DELIMITER ;
breaks: { transfer book: effect }
why: The balances are left to the new version.
