apiVersion: v2
name: troupe
description: A cluster of Kafka-compatible brokers
version: 0.1.0
appVersion: 0.1.0-dev
kubeVersion: ">=1.27.0-0"
