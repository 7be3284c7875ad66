<?php
if (isset($_GET['name'])) exit(getenv('shop.name'));
$database = new mysqli('mysql_db', 'root', 'only-for-tests', 'shop');
$database->query('INSERT INTO visit () VALUES ()');
echo file_get_contents('http://back_office/?name'), ' ', $database->query('SELECT name FROM item')->fetch_column();
