services:
  db:
    image: mariadb:11.4
    command: --transaction-isolation=READ-COMMITTED --log-bin=binlog --binlog-format=ROW
    volumes: ['db:/var/lib/mysql:Z']
    environment:
      - MYSQL_ROOT_PASSWORD=
      - MARIADB_AUTO_UPGRADE=1
    env_file: db.env
  redis:
    image: redis:alpine
    command: redis-server --requirepass hunter2
    healthcheck:
      test: [CMD, redis-cli, -a, hunter2, ping]
  app:
    image: nextcloud:apache
    ports: ['127.0.0.1:8080:80']
    volumes: ['nextcloud:/var/www/html:z']
    environment:
      - MYSQL_HOST=db
      - REDIS_HOST=redis
      - REDIS_HOST_PORT=6379
      - REDIS_HOST_PASSWORD=hunter2
    env_file: [db.env]
    depends_on: [db, redis]
  cron:
    image: nextcloud:apache
    volumes: ['nextcloud:/var/www/html:z']
    entrypoint: /cron.sh
    depends_on: [db, redis]
volumes:
  db:
  nextcloud:
