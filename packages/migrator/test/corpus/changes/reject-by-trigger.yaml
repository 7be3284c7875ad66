title: A new trigger refuses rows
verdict: breaking
area: trigger
migration: |
  DELIMITER //
  CREATE TRIGGER offers_limit BEFORE INSERT ON offers FOR EACH ROW
  BEGIN
    IF NEW.price_cents > 10000 THEN
      SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'too expensive';
    END IF;
  END//
  DELIMITER ;
breaks: { offer add: error }
why: The old version allows higher prices.
