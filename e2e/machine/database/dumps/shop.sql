-- The database from which the other dumps in this folder were made. It runs on MariaDB and on MySQL 8.
SET NAMES utf8mb4;
CREATE TABLE customer (
  id INT PRIMARY KEY AUTO_INCREMENT,
  name VARCHAR(100) NOT NULL UNIQUE,
  note VARCHAR(200) DEFAULT 'DEFINER=`a`@`b` utf8mb4_0900_ai_ci',
  town VARCHAR(50) CHARACTER SET latin1,
  photo BLOB,
  tags JSON,
  shout VARCHAR(100) AS (UPPER(name)) VIRTUAL
);
CREATE TABLE purchase (
  id INT PRIMARY KEY AUTO_INCREMENT,
  customer INT NOT NULL,
  cents INT NOT NULL CHECK (cents > 0),
  FOREIGN KEY (customer) REFERENCES customer (id)
);
CREATE TABLE shop (id INT PRIMARY KEY, sold INT NOT NULL) ENGINE = MyISAM ROW_FORMAT = FIXED;
INSERT INTO shop VALUES (1, 3);
INSERT INTO customer (name, note, town, photo, tags) VALUES
  ('Zoë 🐙', '/*!50013 DEFINER=`root`@`localhost` */ COLLATE utf8mb4_0900_ai_ci ENGINE=MyISAM', 'Köln', x'00ff27225c0a0d1a3b80c328', '["a"]'),
  ('O''Neil', 'one;\nUSE other;\n\\! echo `shop`.`customer`\r\nDELIMITER //', NULL, NULL, NULL);
INSERT INTO purchase (customer, cents) VALUES (1, 100), (1, 250), (2, 5);
CREATE TRIGGER count_sale AFTER INSERT ON purchase FOR EACH ROW UPDATE shop.shop SET sold = sold + 1;
CREATE VIEW spent AS SELECT name, SUM(cents) AS cents FROM customer JOIN purchase ON purchase.customer = customer.id GROUP BY name;
CREATE VIEW best AS SELECT name FROM spent WHERE cents > 100 AND name <> 'é';
CREATE VIEW sales AS SELECT shop.sold FROM shop;
CREATE FUNCTION euros(cents INT) RETURNS VARCHAR(20) DETERMINISTIC RETURN CONCAT(cents DIV 100, ' €');
DELIMITER //
CREATE PROCEDURE buy(who INT) BEGIN
  -- It's one cent; always.
  INSERT INTO shop.purchase (customer, cents) VALUES (who, 1);
END//
DELIMITER ;
CREATE EVENT tidy ON SCHEDULE EVERY 1 DAY STARTS '2020-01-01 03:00:00' DO DELETE FROM purchase WHERE cents > 1000000;
