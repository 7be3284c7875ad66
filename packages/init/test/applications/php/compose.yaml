services:
  web:
    image: localhost/applications/php:1
    ports: ['8080:80']
    depends_on: [mysql_db]
  back_office:
    image: localhost/applications/php:1
    command: php -S 0.0.0.0:80 -t /var/www/html
    ports: ['8081:80']
    environment: { shop.name: corner shop }
  mysql_db:
    image: mysql:8
    environment: { MYSQL_ROOT_PASSWORD: only-for-tests }
    volumes: ['./init.sql:/docker-entrypoint-initdb.d/init.sql']
