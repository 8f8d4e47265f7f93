# One node. Clients on the host use localhost:9092, other containers chronik:29092.
name: chronik

services:
  chronik:
    image: chronik-server
    build:
      context: ../../..
      dockerfile: cmd/chronik-server/Dockerfile
    environment:
      KAFKA_LISTENERS: INTERNAL://:29092,EXTERNAL://:9092
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://chronik:29092,EXTERNAL://localhost:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:PLAINTEXT,EXTERNAL:PLAINTEXT
      CHRONIK_METRICS_PORT: "9093"
      CHRONIK_SCHEMA_REGISTRY_PORT: "8081"
    ports:
      - 127.0.0.1:9092:9092
      - 127.0.0.1:9093:9093
      - 127.0.0.1:8081:8081
    volumes:
      - data:/data
    healthcheck:
      test: [CMD, /chronik-server, cluster, health, --bootstrap-server, "localhost:29092"]
      interval: 10s
      start_period: 1m
    restart: unless-stopped
    stop_grace_period: 10m

volumes:
  data:
