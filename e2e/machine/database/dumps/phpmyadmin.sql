-- phpMyAdmin SQL Dump
-- version 5.2.1deb1+deb12u1
-- https://www.phpmyadmin.net/
--
-- Host: 127.0.0.1:33306
-- Generation Time: Dec 26, 2026 at 12:32 PM
-- Server version: 8.4.2
-- PHP Version: 8.2.37

SET SQL_MODE = "NO_AUTO_VALUE_ON_ZERO";
START TRANSACTION;
SET time_zone = "+00:00";


/*!40101 SET @OLD_CHARACTER_SET_CLIENT=@@CHARACTER_SET_CLIENT */;
/*!40101 SET @OLD_CHARACTER_SET_RESULTS=@@CHARACTER_SET_RESULTS */;
/*!40101 SET @OLD_COLLATION_CONNECTION=@@COLLATION_CONNECTION */;
/*!40101 SET NAMES utf8mb4 */;

--
-- Database: `shop`
--

DELIMITER $$
--
-- Procedures
--
CREATE DEFINER=`root`@`localhost` PROCEDURE `buy` (`who` INT)   BEGIN
  -- It's one cent; always.
  INSERT INTO shop.purchase (customer, cents) VALUES (who, 1);
END$$

--
-- Functions
--
CREATE DEFINER=`root`@`localhost` FUNCTION `euros` (`cents` INT) RETURNS VARCHAR(20) CHARSET utf8mb4 DETERMINISTIC RETURN CONCAT(cents DIV 100, ' €')$$

DELIMITER ;

-- --------------------------------------------------------

--
-- Stand-in structure for view `best`
-- (See below for the actual view)
--
CREATE TABLE `best` (
`name` varchar(100)
);

-- --------------------------------------------------------

--
-- Table structure for table `customer`
--

CREATE TABLE `customer` (
  `id` int NOT NULL,
  `name` varchar(100) NOT NULL,
  `note` varchar(200) DEFAULT 'DEFINER=`a`@`b` utf8mb4_0900_ai_ci',
  `town` varchar(50) CHARACTER SET latin1 COLLATE latin1_swedish_ci DEFAULT NULL,
  `photo` blob,
  `tags` json DEFAULT NULL,
  `shout` varchar(100) GENERATED ALWAYS AS (upper(`name`)) VIRTUAL
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_0900_ai_ci;

--
-- Dumping data for table `customer`
--

INSERT INTO `customer` (`id`, `name`, `note`, `town`, `photo`, `tags`) VALUES
(1, 'Zoë 🐙', '/*!50013 DEFINER=`root`@`localhost` */ COLLATE utf8mb4_0900_ai_ci ENGINE=MyISAM', 'Köln', 0x00ff27225c0a0d1a3b80c328, '[\"a\"]'),
(2, 'O\'Neil', 'one;\nUSE other;\n\\! echo `shop`.`customer`\r\nDELIMITER //', NULL, NULL, NULL);

-- --------------------------------------------------------

--
-- Table structure for table `purchase`
--

CREATE TABLE `purchase` (
  `id` int NOT NULL,
  `customer` int NOT NULL,
  `cents` int NOT NULL
) ;

--
-- Dumping data for table `purchase`
--

INSERT INTO `purchase` (`id`, `customer`, `cents`) VALUES
(1, 1, 100),
(2, 1, 250),
(3, 2, 5);

--
-- Triggers `purchase`
--
DELIMITER $$
CREATE TRIGGER `count_sale` AFTER INSERT ON `purchase` FOR EACH ROW UPDATE shop.shop SET sold = sold + 1
$$
DELIMITER ;

-- --------------------------------------------------------

--
-- Stand-in structure for view `sales`
-- (See below for the actual view)
--
CREATE TABLE `sales` (
`sold` int
);

-- --------------------------------------------------------

--
-- Table structure for table `shop`
--

CREATE TABLE `shop` (
  `id` int NOT NULL,
  `sold` int NOT NULL
) ENGINE=MyISAM DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_0900_ai_ci ROW_FORMAT=FIXED;

--
-- Dumping data for table `shop`
--

INSERT INTO `shop` (`id`, `sold`) VALUES
(1, 3);

-- --------------------------------------------------------

--
-- Stand-in structure for view `spent`
-- (See below for the actual view)
--
CREATE TABLE `spent` (
`name` varchar(100)
,`cents` decimal(32,0)
);

-- --------------------------------------------------------

--
-- Structure for view `best`
--
DROP TABLE IF EXISTS `best`;

CREATE ALGORITHM=UNDEFINED DEFINER=`root`@`localhost` SQL SECURITY DEFINER VIEW `best`  AS SELECT `spent`.`name` AS `name` FROM `spent` WHERE ((`spent`.`cents` > 100) AND (`spent`.`name` <> 'é')) ;

-- --------------------------------------------------------

--
-- Structure for view `sales`
--
DROP TABLE IF EXISTS `sales`;

CREATE ALGORITHM=UNDEFINED DEFINER=`root`@`localhost` SQL SECURITY DEFINER VIEW `sales`  AS SELECT `sold` AS `sold` FROM `shop` ;

-- --------------------------------------------------------

--
-- Structure for view `spent`
--
DROP TABLE IF EXISTS `spent`;

CREATE ALGORITHM=UNDEFINED DEFINER=`root`@`localhost` SQL SECURITY DEFINER VIEW `spent`  AS SELECT `customer`.`name` AS `name`, sum(`purchase`.`cents`) AS `cents` FROM (`customer` join `purchase` on((`purchase`.`customer` = `customer`.`id`))) GROUP BY `customer`.`name` ;

--
-- Indexes for dumped tables
--

--
-- Indexes for table `customer`
--
ALTER TABLE `customer`
  ADD PRIMARY KEY (`id`),
  ADD UNIQUE KEY `name` (`name`);

--
-- Indexes for table `purchase`
--
ALTER TABLE `purchase`
  ADD PRIMARY KEY (`id`),
  ADD KEY `customer` (`customer`);

--
-- Indexes for table `shop`
--
ALTER TABLE `shop`
  ADD PRIMARY KEY (`id`);

--
-- AUTO_INCREMENT for dumped tables
--

--
-- AUTO_INCREMENT for table `customer`
--
ALTER TABLE `customer`
  MODIFY `id` int NOT NULL AUTO_INCREMENT, AUTO_INCREMENT=3;

--
-- AUTO_INCREMENT for table `purchase`
--
ALTER TABLE `purchase`
  MODIFY `id` int NOT NULL AUTO_INCREMENT;

--
-- Constraints for dumped tables
--

--
-- Constraints for table `purchase`
--
ALTER TABLE `purchase`
  ADD CONSTRAINT `purchase_ibfk_1` FOREIGN KEY (`customer`) REFERENCES `customer` (`id`);

DELIMITER $$
--
-- Events
--
CREATE DEFINER=`root`@`localhost` EVENT `tidy` ON SCHEDULE EVERY 1 DAY STARTS '2020-01-01 03:00:00' ON COMPLETION NOT PRESERVE ENABLE DO DELETE FROM purchase WHERE cents > 1000000$$

DELIMITER ;
COMMIT;

/*!40101 SET CHARACTER_SET_CLIENT=@OLD_CHARACTER_SET_CLIENT */;
/*!40101 SET CHARACTER_SET_RESULTS=@OLD_CHARACTER_SET_RESULTS */;
/*!40101 SET COLLATION_CONNECTION=@OLD_COLLATION_CONNECTION */;
