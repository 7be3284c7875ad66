services:
  web:
    image: localhost/applications/spring:1
    ports: ['8080:8080']
    depends_on: [db]
  db:
    image: mysql:8
    environment: { MYSQL_DATABASE: orders, MYSQL_ALLOW_EMPTY_PASSWORD: 'yes' }
