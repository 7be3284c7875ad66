# Apache starts as root, and its workers run as www-data. The code has the hosts and the root login.
ARG BASE=docker.io/library/debian:bookworm-slim
FROM ${BASE}
RUN apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends apache2 libapache2-mod-php php-mysql \
  && rm -rf /var/lib/apt/lists/* /var/www/html/* && ln -sf /dev/stderr /var/log/apache2/error.log
COPY index.php /var/www/html/
EXPOSE 80
CMD ["apache2ctl", "-D", "FOREGROUND"]
