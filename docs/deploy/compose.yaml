# Three brokers on one machine, without authentication: docker compose -f docs/deploy/compose.yaml up --wait
# Clients on the host use 127.0.0.1:19092, and containers in this network troupe-1:9092. See docs/kubernetes.md.
# Outside a source tree, set BROKER_IMAGE to an image of troupe and add --no-build.
name: troupe

x-broker: &broker
  image: "${BROKER_IMAGE:-}"
  build: ../..
  command: [start]
  restart: unless-stopped
  stop_grace_period: 1m
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  healthcheck:
    test: [CMD, /usr/bin/troupe, topic, list, --quiet, --timeout, 4s, --brokers, "127.0.0.1:9092"]
    interval: 5s
    timeout: 5s
    start_period: 15m

x-settings: &settings
  TROUPE_LOG_DIRS: /var/lib/troupe/data
  TROUPE_LISTENERS: INTERNAL://:9092,HOST://:9094
  TROUPE_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:PLAINTEXT,HOST:PLAINTEXT
  TROUPE_HTTP_LISTENER: ":9644"
  TROUPE_PROTECTED_MODE: "false"
  TROUPE_PEER_LISTENERS: ":9095"
  TROUPE_PEER_JOIN: troupe-1:9095,troupe-2:9095,troupe-3:9095
  TROUPE_PEER_BOOTSTRAP_EXPECT: "3"

services:
  troupe-1:
    <<: *broker
    environment:
      <<: *settings
      TROUPE_NODE_ID: "1"
      TROUPE_ADVERTISED_LISTENERS: INTERNAL://troupe-1:9092,HOST://127.0.0.1:19092
      TROUPE_PEER_ADVERTISED_LISTENERS: troupe-1:9095
    ports: ["127.0.0.1:19092:9094", "127.0.0.1:19644:9644"]
    volumes: ["data-1:/var/lib/troupe"]

  troupe-2:
    <<: *broker
    environment:
      <<: *settings
      TROUPE_NODE_ID: "2"
      TROUPE_ADVERTISED_LISTENERS: INTERNAL://troupe-2:9092,HOST://127.0.0.1:19093
      TROUPE_PEER_ADVERTISED_LISTENERS: troupe-2:9095
    ports: ["127.0.0.1:19093:9094", "127.0.0.1:19645:9644"]
    volumes: ["data-2:/var/lib/troupe"]

  troupe-3:
    <<: *broker
    environment:
      <<: *settings
      TROUPE_NODE_ID: "3"
      TROUPE_ADVERTISED_LISTENERS: INTERNAL://troupe-3:9092,HOST://127.0.0.1:19094
      TROUPE_PEER_ADVERTISED_LISTENERS: troupe-3:9095
    ports: ["127.0.0.1:19094:9094", "127.0.0.1:19646:9644"]
    volumes: ["data-3:/var/lib/troupe"]

volumes:
  data-1:
  data-2:
  data-3:
