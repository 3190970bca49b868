# A container image with the static binary, which includes the time zones, and CA certificates:
#
#   docker build -t troupe --build-arg COMMIT=$(git rev-parse --short=12 HEAD) .
#   docker run -p 127.0.0.1:9092:9092 -v troupe:/var/lib/troupe \
#     -e TROUPE_ADVERTISED_LISTENERS=PLAINTEXT://localhost:9092 troupe
#
# Configure the broker with environment variables (docs/containers.md). Without advertised.listeners, it advertises
# the container's own address.
FROM golang:1.27 AS build
ARG VERSION=0.6.0
ARG COMMIT=unknown
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN make bin/troupe VERSION=$VERSION COMMIT=$COMMIT && mkdir -p /image/usr/bin && cp bin/troupe /image/usr/bin/
RUN make notices NOTICES=/image/usr/share/doc/troupe/THIRD-PARTY-NOTICES && cp LICENSE /image/usr/share/doc/troupe/
# The broker's user owns its data directory and those of other Kafka images. A new volume inherits that ownership.
# Group 0 is the group of a container that runs under another user ID.
RUN install -d -m 1777 /image/tmp && install -d -m 775 -o 10001 -g 0 /image/var/lib/troupe \
    /image/var/lib/kafka /image/var/lib/kafka/data /image/bitnami /image/bitnami/kafka /image/bitnami/kafka/data \
    /image/tmp/kraft-combined-logs /image/tmp/kafka-logs

FROM scratch AS troupe
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
# A copy between stages keeps owners and modes.
COPY --from=build /image/ /
USER 10001:10001
VOLUME /var/lib/troupe
# Kafka, health and metrics.
EXPOSE 9092 9644
# Protected mode is off: published ports and container networks decide which clients can reach the broker.
# TROUPE_IMAGE_ settings are defaults, which every other source overrides.
ENV TROUPE_IMAGE_LOG_DIRS=/var/lib/troupe/data TROUPE_IMAGE_HTTP_LISTENER=:9644 TROUPE_IMAGE_PROTECTED_MODE=false
ENV TROUPE_IMAGE_HEALTH_SOCKETS=/dev/shm/troupe-health,/tmp/troupe-health
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s CMD ["/usr/bin/troupe", "healthcheck"]
ENTRYPOINT ["/usr/bin/troupe"]
CMD ["start"]

# The target testcontainers adds a shell and the scripts of Apache's and Confluent's images (docs/containers.md).
FROM debian:12-slim AS shell
RUN apt-get update && apt-get install -y --no-install-recommends bash-static busybox-static
WORKDIR /src
COPY .ci/dist/testcontainers .ci/dist/testcontainers
RUN .ci/dist/testcontainers/install /image /bin/busybox /bin/bash-static
RUN cp --parents /usr/share/doc/bash-static/copyright /usr/share/doc/busybox-static/copyright /image

FROM troupe AS testcontainers
COPY --from=shell /image/ /
WORKDIR /home/troupe
ENTRYPOINT []
CMD ["/etc/kafka/docker/run"]

# The last stage is the default target.
FROM troupe
