# The jar has the database's host, its name, and root with an empty password. `mvn package` comes first.
ARG BASE=docker.io/library/debian:bookworm-slim
FROM ${BASE}
RUN mkdir -p /usr/share/man/man1 && apt-get update && apt-get install -y --no-install-recommends default-jre-headless && rm -rf /var/lib/apt/lists/*
COPY target/shop-1.jar /shop.jar
EXPOSE 8080
CMD ["java", "-XX:TieredStopAtLevel=1", "-jar", "/shop.jar"]
