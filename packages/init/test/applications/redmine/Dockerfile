# Debian's Redmine, with its database's host, name and login inside the image. It knows nothing of Holdfast.
ARG BASE=docker.io/library/debian:bookworm-slim
FROM ${BASE}
RUN echo 'redmine redmine/instances/default/dbconfig-install boolean false' | debconf-set-selections \
  && apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends redmine redmine-mysql puma \
  && rm -rf /var/lib/apt/lists/*
WORKDIR /usr/share/redmine
RUN printf 'production:\n  adapter: mysql2\n  host: db\n  database: redmine\n  username: redmine\n  password: only-for-tests\n  encoding: utf8mb4\n' \
    > /etc/redmine/default/database.yml \
  && echo "gem 'puma'" >> Gemfile && rm -f /var/lib/redmine/Gemfile.lock && bundle install --local --quiet \
  && chown -R www-data:www-data /var/lib/redmine /var/cache/redmine /var/log/redmine /etc/redmine
ENV RAILS_ENV=production RAILS_LOG_TO_STDOUT=1 RAILS_SERVE_STATIC_FILES=1 SCHEMA=/dev/null
USER 33:33
EXPOSE 3000
CMD ["bundle", "exec", "puma", "--port", "3000"]
