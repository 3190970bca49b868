# A container image with the static binary and CA certificates:
#
#   docker build -t troupe --build-arg COMMIT=$(git rev-parse --short=12 HEAD) .
#   docker run -p 127.0.0.1:9092:9092 -v troupe:/var/lib/troupe \
#     -e TROUPE_ADVERTISED_LISTENERS=PLAINTEXT://localhost:9092 troupe
#
# Configure the broker with environment variables (docs/settings.md). Without advertised.listeners, it advertises the
# container's own address.
FROM golang:1.26 AS build
ARG VERSION=0.1.0-dev
ARG COMMIT=unknown
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN make bin/troupe VERSION=$VERSION COMMIT=$COMMIT && mkdir -p /image/usr/bin /image/var/lib/troupe && cp bin/troupe /image/usr/bin/

FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /image/usr /usr
# The broker's user owns the data directory. A new volume inherits that ownership.
COPY --from=build --chown=10001:10001 /image/var/lib/troupe /var/lib/troupe
USER 10001:10001
VOLUME /var/lib/troupe
# Kafka, health and metrics.
EXPOSE 9092 9644
# Protected mode is off: published ports and container networks decide which clients can reach the broker.
ENV TROUPE_LOG_DIRS=/var/lib/troupe/data TROUPE_HTTP_LISTENER=:9644 TROUPE_PROTECTED_MODE=false
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s CMD ["/usr/bin/troupe", "topic", "list", "--quiet", "--timeout", "4s", "--brokers", "127.0.0.1:9092"]
ENTRYPOINT ["/usr/bin/troupe"]
CMD ["start"]
