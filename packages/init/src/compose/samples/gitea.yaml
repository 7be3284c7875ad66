version: '3'
networks:
  gitea:
    external: false
services:
  server:
    image: docker.gitea.com/gitea:${GITEA_VERSION:-1.24}
    container_name: gitea
    environment:
      - USER_UID=1000
      - GITEA__database__DB_TYPE=mysql
      - GITEA__database__HOST=mysql:3306
      - GITEA__database__NAME=gitea
      - GITEA__database__USER=gitea
      - GITEA__database__PASSWD=hunter2
      - GITEA__mailer__PASSWD=hunter2
    networks: [gitea]
    volumes:
      - ./gitea:/data
      - /etc/localtime:/etc/localtime:ro
    ports: ['222:22', '3000:3000']
    depends_on: [mysql]
  mysql:
    image: docker.io/library/mysql:8
    environment:
      - MYSQL_ROOT_PASSWORD=hunter2
      - MYSQL_USER=gitea
      - MYSQL_PASSWORD=hunter2
      - MYSQL_DATABASE=gitea
    volumes:
      - ./mysql:/var/lib/mysql
