# Alert rules for Prometheus. They assume one job per cluster, with "chronik" in its name.
groups:
  - name: chronik
    rules:
      - alert: ChronikNodeDown
        expr: up{job=~".*chronik.*"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Node {{ $labels.instance }} cannot be scraped"
          description: Check that the process is running and that its metrics port is reachable.
      - alert: ChronikNodeUnreachable
        expr: max by (job) (chronik_nodes_unreachable) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Nodes of {{ $labels.job }} cannot reach each other"
          description: Run chronik-server cluster status to see which node is unreachable.
      - alert: ChronikNoMetadataLeader
        expr: chronik_metadata_has_leader == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Node {{ $labels.instance }} cannot reach a metadata leader"
          description: Topics and configs cannot change until a majority of the metadata voters is up.
      - alert: ChronikPartitionsOffline
        expr: max by (job) (chronik_partitions_offline) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} partitions have no reachable leader"
          description: They cannot be read or written until a majority of their replicas is up.
      - alert: ChronikPartitionsUnderReplicated
        expr: sum by (job) (chronik_partitions_under_replicated) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} partitions have a replica out of sync"
          description: Run chronik-server cluster status to see which partitions are affected.
      - alert: ChronikDiskAlmostFull
        expr: chronik_disk_free_bytes / chronik_disk_total_bytes < 0.1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The disk of {{ $labels.instance }} is more than 90% full"
          description: Add space, shorten retention, or move partitions to other nodes.
      - alert: ChronikDiskFillingUp
        expr: chronik_disk_seconds_to_full < 4 * 3600
        for: 15m
        labels:
          severity: critical
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full in {{ $value | humanizeDuration }}"
          description: A node with a full disk rejects produce requests and offset commits.
      - alert: ChronikSlowDisk
        expr: histogram_quantile(0.99, rate(chronik_wal_commit_seconds_bucket[5m])) > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Syncs on {{ $labels.instance }} take {{ $value | humanizeDuration }} at the 99th percentile"
          description: Every acknowledgement waits for a sync. Check the disk and what else uses it.
      - alert: ChronikCorruptData
        expr: increase(chronik_segments_damaged_total[1h]) > 0 or increase(chronik_scrub_damaged_total[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.instance }} found corrupt data"
          description: Its log names the file and says whether another replica repaired it. Check the disk.
      - alert: ChronikMemoryLimitNear
        expr: chronik_memory_used_bytes / chronik_memory_limit_bytes > 0.9
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.instance }} is near its memory limit for {{ $labels.kind }}"
          description: At the limit it rejects requests that need more. Raise node.memory.bytes or add nodes.
      - alert: ChronikConsumerLag
        expr: chronik_group_topic_lag_seconds > 600 and chronik_group_topic_lag_records > 100
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }} is {{ $value | humanizeDuration }} behind on {{ $labels.topic }}"
          description: Run chronik-server group why for the cause and the next step.
      - alert: ChronikRecordsExpiredUnread
        expr: chronik_group_topic_expired_records > 0
        labels:
          severity: warning
        annotations:
          summary: "Up to {{ $value }} records of {{ $labels.topic }} expired before group {{ $labels.group }} read them"
          description: Its consumers may also skip retained records. Follow chronik-server group why before you start them, or delete the group if it is no longer used.
      - alert: ChronikRecordsDiscarded
        expr: chronik_group_topic_discarded_records > 0
        labels:
          severity: warning
        annotations:
          summary: "Share group {{ $labels.group }} discarded up to {{ $value }} records of {{ $labels.topic }}"
          description: They reached the delivery limit without a dead-letter topic. Run chronik-server group why for the next step.
      - alert: ChronikConsumerNearRetention
        expr: chronik_group_topic_expiring_records > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "Retention will soon delete records of {{ $labels.topic }} that group {{ $labels.group }} has not read"
          description: Raise the topic's retention, and run chronik-server group why. If the group has stopped for good, delete it or run chronik-server group acknowledge.
      - alert: ChronikOffsetsExpiring
        expr: chronik_group_topic_offset_expiring_partitions > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "The offsets of group {{ $labels.group }} will soon expire, with unread records in {{ $labels.topic }}"
          description: Start its consumers now; without offsets, they may skip the unread records. If the group has stopped for good, delete it or run chronik-server group acknowledge.
      - alert: ChronikPartitionsUnassigned
        expr: chronik_group_topic_unassigned_partitions > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "No member of group {{ $labels.group }} reads {{ $value }} partitions of {{ $labels.topic }}"
          description: A restart alone may skip their records. Run chronik-server group why for the next step.
      - alert: ChronikPartitionsUncommitted
        expr: chronik_group_topic_uncommitted_partitions > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }} has no offset in {{ $value }} partitions of {{ $labels.topic }}"
          description: Its lag omits them. Run chronik-server group why for the cause and the next step.
      - alert: ChronikOffsetsBeyondEnd
        expr: chronik_group_topic_beyond_end_partitions > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }} has offsets beyond the end of {{ $labels.topic }}"
          description: It will skip new records. Run chronik-server group why for the cause and the next step.
      - alert: ChronikConsumerLagUnknown
        expr: chronik_group_topic_unknown_partitions > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The lag of group {{ $labels.group }} on {{ $labels.topic }} is unknown"
          description: ChronikConsumerLag cannot fire meanwhile. Run chronik-server cluster doctor.
      - alert: ChronikGroupAlertsIncomplete
        expr: chronik_metrics_omitted{kind=~"group_expired|group_fault"} > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot track the unread records of all groups"
          description: Some groups may miss records without an alert. Delete the groups that are no longer used. This alert can take seven days to end.
      - alert: ChronikRESTOutcomeUnknown
        expr: increase(chronik_rest_proxy_records_total{outcome="unknown"}[15m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "The REST proxy of {{ $labels.instance }} could not tell whether records were written"
          description: They may be lost, or duplicated if their clients sent them again. Run chronik-server cluster doctor.
      - alert: ChronikObjectStoresDiffer
        expr: min by (job) (chronik_object_store_url_hash) != max by (job) (chronik_object_store_url_hash)
        for: 15m
        labels:
          severity: critical
        annotations:
          summary: "Nodes of {{ $labels.job }} use different object stores"
          description: Each reads only its own. Give all nodes the same --object-store.
      - alert: ChronikCriticalCondition
        expr: chronik_conditions{severity="critical"} > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Node {{ $labels.instance }} reports {{ $labels.kind }}"
          description: Clients fail, or records are at risk. Run chronik-server cluster doctor for the cause and the remedy.
      - alert: ChronikWarningCondition
        expr: chronik_conditions{severity="warning", kind!~"disk_low|group_.*"} > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.instance }} reports {{ $labels.kind }}"
          description: Run chronik-server cluster doctor for the cause and the remedy.
