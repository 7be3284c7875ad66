title: A procedure is made again under another sql_mode
verdict: breaking
area: routine
migration: |
  SET sql_mode = 'ANSI_QUOTES,STRICT_TRANS_TABLES';
  DELIMITER //
  CREATE OR REPLACE PROCEDURE book_transfer(IN which BIGINT UNSIGNED)
  BEGIN
    UPDATE transfers SET state = "booked", booked_at = created_at WHERE id = which;
  END//
  DELIMITER ;
breaks: { transfer book: error }
why: A routine keeps the mode in which it was made; "booked" names a column there.
