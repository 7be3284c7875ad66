services:
  web:
    image: localhost/applications/redmine:1
    user: '33:33'
    ports: ['3000:3000']
    environment: &environment
      SECRET_KEY_BASE: only-for-tests
    volumes: ['files:/var/lib/redmine/default/files']
    depends_on:
      migrate: { condition: service_completed_successfully }
  migrate:
    image: localhost/applications/redmine:1
    user: '33:33'
    command: bundle exec rake db:migrate
    environment: *environment
    depends_on: [db]
  db:
    image: mariadb:10.11
    command: --slow-query-log=1 --max-allowed-packet=64MB
    environment:
      MARIADB_DATABASE: redmine
      MARIADB_USER: redmine
      MARIADB_PASSWORD: only-for-tests
      MARIADB_RANDOM_ROOT_PASSWORD: '1'
volumes:
  files: {}
