name: Shop
x-app: &app
  build:
    context: .
    target: production
    args: { PHP_VERSION: 8.30, COMPOSER_TOKEN: hunter2 }
  environment: &environment
    APP_KEY: ${APP_KEY:?set it}
    APP_URL: https://${DOMAIN}/shop
    DB_CONNECTION: mariadb
    DB_HOST: mariadb
    DB_PORT: 3306
    DB_DATABASE: ${DB_DATABASE:-laravel}
    DB_USERNAME: sail
    DB_PASSWORD: ${DB_PASSWORD:-hunter2}
    QUEUE_CONNECTION: redis
    REDIS_URL: redis://:hunter2@redis:6379/0
  depends_on:
    mariadb: { condition: service_healthy }
    redis: { condition: service_started }
    migrate: { condition: service_completed_successfully }
services:
  laravel.test:
    <<: *app
    ports:
      - { target: 8000, published: '${APP_PORT:-80}' }
      - 5353:5353/udp
    volumes:
      - .:/var/www/html
      - { type: volume, source: storage, target: /var/www/html/storage/app/ }
    healthcheck:
      test: curl -f http://localhost:8000/up || exit 1
      interval: 10s
      start_period: 1m
  worker:
    <<: *app
    command: php artisan queue:work --tries=3
    environment:
      <<: *environment
      PRICE: 5$$
    stop_grace_period: 1m30s
    deploy:
      replicas: 2
      resources: { limits: { cpus: '0.5', memory: 512M } }
  migrate:
    build: .
    command: php artisan migrate --force
  mariadb:
    image: mariadb:11
    ports: ['3306:3306']
    environment:
      MARIADB_DATABASE: ${DB_DATABASE:-laravel}
      MARIADB_USER: sail
      MARIADB_PASSWORD: ${DB_PASSWORD:-hunter2}
  redis:
    image: redis:7
    command: [redis-server, --appendonly, 'yes']
    volumes: [redis_data:/data]
  mailpit:
    image: axllent/mailpit
    profiles: [dev]
volumes:
  storage:
  redis_data: { driver: local }
