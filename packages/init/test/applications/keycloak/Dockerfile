# A stand-in for an optimized Keycloak image, from its distribution on Maven Central. That is fetched as keycloak-quarkus-dist.tar.gz first.
ARG BASE=docker.io/library/debian:bookworm-slim
FROM ${BASE}
RUN mkdir -p /usr/share/man/man1 && apt-get update && apt-get install -y --no-install-recommends default-jre-headless && rm -rf /var/lib/apt/lists/*
# Several instances start on a small machine, where compiling less lets them start sooner.
ENV JAVA_OPTS_APPEND=-XX:TieredStopAtLevel=1
RUN --mount=type=bind,target=/context mkdir -p /opt/keycloak/data/import \
  && tar -xzf /context/keycloak-quarkus-dist.tar.gz -C /opt/keycloak --strip-components 1 \
  && /opt/keycloak/bin/kc.sh build --db=mariadb --health-enabled=true \
  && chown -R 1000:0 /opt/keycloak
USER 1000
EXPOSE 8080 9000
ENTRYPOINT ["/opt/keycloak/bin/kc.sh"]
