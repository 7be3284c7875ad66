title: A procedure and an event are added
verdict: safe
area: routine
migration: |
  DELIMITER //
  CREATE PROCEDURE expire_offers()
  BEGIN
    DELETE FROM offers WHERE expires_on < CURRENT_DATE - INTERVAL 1 YEAR;
  END//
  DELIMITER ;
  CREATE EVENT expire_offers ON SCHEDULE EVERY 1 DAY DO CALL expire_offers();
why: The old version knows nothing of them.
