# Scrapes the three nodes of compose-cluster.yaml. Replace the targets with the metrics addresses of yours.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: chronik
    static_configs:
      - targets: [localhost:13092, localhost:13093, localhost:13094]
    # Only needed with metrics.kafka.exporter.enable: dashboards for kafka_exporter expect one instance per cluster.
    metric_relabel_configs:
      - source_labels: [__name__]
        regex: kafka_(broker|topic_|consumergroup_).*
        target_label: instance
        replacement: chronik
