apiVersion: v2
name: chronik
description: A Kafka-compatible broker that acknowledges a record only when it is fsynced
type: application
version: 0.1.0
appVersion: 0.1.0-dev
kubeVersion: ">=1.25.0-0"
