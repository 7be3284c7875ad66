title: A procedure gets a further parameter
verdict: breaking
area: routine
migration: |
  DELIMITER //
  CREATE OR REPLACE PROCEDURE book_transfer(IN which BIGINT UNSIGNED, IN booked_by BIGINT UNSIGNED)
  BEGIN
    UPDATE transfers SET state = 'booked', booked_at = created_at WHERE id = which;
    INSERT INTO audit_log (member_id, action, at) VALUES (booked_by, 'book', NOW(3));
  END//
  DELIMITER ;
breaks: { transfer book: error }
why: The old version calls it with one argument.
