apiVersion: v2
name: chronik
description: A Kafka-compatible broker that acknowledges a record only when it is fsynced
type: application
version: 0.7.0
appVersion: 0.7.0
kubeVersion: ">=1.25.0-0"
