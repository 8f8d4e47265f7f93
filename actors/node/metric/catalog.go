package metric

// Type is the Prometheus type of a family.
type Type string

// The types that the catalog uses.
const (
	Counter   Type = "counter"
	Gauge     Type = "gauge"
	Histogram Type = "histogram"
)

// The types that occur only in metrics outside the catalog.
const (
	summary Type = "summary"
	untyped Type = "untyped"
)

// family is a metric with all its series.
type family struct {
	Name   string
	Type   Type
	Labels string // comma-separated, for the manual
	Help   string
}

// section is one table of the manual.
type section struct {
	title    string
	families []family
}

var byName = func() map[string]family {
	m := map[string]family{}
	for _, s := range catalog {
		for _, f := range s.families {
			m[f.Name] = f
		}
	}
	return m
}()

// catalog declares every metric. A counter's name ends in _total, and units are seconds and bytes.
var catalog = []section{
	{"Clients and requests", []family{
		{"chronik_connections", Gauge, "", "Open client connections."},
		{"chronik_connections_refused_total", Counter, "",
			"Client connections rejected for a connection limit or a lack of file descriptors."},
		{"chronik_client_bytes_received_total", Counter, "", "Bytes of requests received from clients."},
		{"chronik_client_bytes_sent_total", Counter, "", "Bytes of responses sent to clients."},
		{"chronik_request_seconds", Histogram, "api",
			"Time from decoding a request until its response is ready, including long polls."},
		{"chronik_requests_malformed_total", Counter, "", "Requests that could not be decoded."},
		{"chronik_fetch_sessions", Gauge, "", "Open incremental fetch sessions."},
		{"chronik_share_sessions", Gauge, "", "Open share sessions."},
		{"chronik_request_errors_total", Counter, "api, code",
			"Error codes in responses. Each topic, partition or group with an error counts once."},
		{"chronik_requests_unsupported_total", Counter, "api",
			"Requests of an unsupported API or version, which close their connection."},
		{"chronik_connections_unexpected_tls_total", Counter, "", "TLS connections to a plaintext listener."},
		{"chronik_connections_evicted_total", Counter, "",
			"Stalled client connections closed because others needed their memory."},
		{"chronik_connections_waiting_for_memory", Gauge, "",
			"Client connections that are waiting for request memory."},
		{"chronik_request_memory_bytes", Gauge, "",
			"Memory held by requests that are being read, decoded or handled."},
		{"chronik_response_memory_bytes", Gauge, "",
			"Memory held by responses that are being built or sent."},
		{"chronik_zero_copy_bytes_total", Counter, "", "Bytes of batches sent to consumers without a copy."},
		{"chronik_zero_copy_pinned_bytes", Gauge, "", "Page cache that such batches may pin until they are delivered."},
		{"chronik_zero_copy_fallback_bytes_total", Counter, "",
			"Bytes of batches that were copied because the pinned page cache was at its limit."},
		{"chronik_session_memory_bytes", Gauge, "", "Memory held by fetch sessions and share sessions."},
	}},
	{"Dead-letter queues", []family{
		{"chronik_dead_letters_total", Counter, "", "Dead letters written for the partitions that this node leads."},
		{"chronik_dead_letters_uncopied_total", Counter, "",
			"Dead letters without the requested copy, because the record was deleted or too large."},
		{"chronik_dead_letter_errors_total", Counter, "", "Writes of dead letters that failed and will be retried."},
	}},
	{"Schema registry", []family{
		{"chronik_registry_requests_total", Counter, "status", "Requests that this node has not answered from its cache."},
		{"chronik_registry_cache_hits_total", Counter, "", "Requests answered from the cache."},
		{"chronik_registry_cache_bytes", Gauge, "", "Estimated memory of the cache."},
		{"chronik_registry_schemas", Gauge, "", "Schemas in use; 0 unless this node leads the registry."},
		{"chronik_registry_subjects", Gauge, "", "Subjects, including soft-deleted ones; 0 unless this node leads the registry."},
		{"chronik_validation_failed_records_total", Counter, "mode, cause", "Produced records that did not pass schema validation."},
		{"chronik_validation_queued_batches_total", Counter, "", "Batches that needed more than a check of cached ids."},
	}},
	{"REST proxy", []family{
		{"chronik_rest_proxy_records_total", Counter, "outcome", "Records that got a result: durable, refused or unknown."},
		{"chronik_rest_proxy_refusals_total", Counter, "status", "Requests of admitted users that were refused as a whole."},
		{"chronik_rest_proxy_memory_bytes", Gauge, "", "Memory reserved for the requests under way."},
	}},
	{"Records and topics", []family{
		{"chronik_records_received_total", Counter, "", "Records in produced batches that passed validation."},
		{"chronik_records_sent_total", Counter, "", "Records sent in fetch responses."},
		{"chronik_record_bytes_received_total", Counter, "", "Bytes of produced batches that passed validation."},
		{"chronik_record_bytes_sent_total", Counter, "", "Bytes of record batches sent in fetch responses."},
		{"chronik_topic_records_received_total", Counter, "topic",
			"Records in produced batches that passed validation."},
		{"chronik_topic_records_sent_total", Counter, "topic", "Records sent in fetch responses."},
		{"chronik_topic_bytes_received_total", Counter, "topic", "Bytes of produced batches that passed validation."},
		{"chronik_topic_bytes_sent_total", Counter, "topic", "Bytes of record batches sent in fetch responses."},
		{"chronik_topic_size_bytes", Gauge, "topic", "Size of the topic's replicas on this node."},
	}},
	{"Consumer groups", []family{
		{"chronik_group_lag_records", Gauge, "group",
			"Records between a group's committed offsets and the high watermarks."},
		{"chronik_group_topic_lag_records", Gauge, "group, topic",
			"Records between a group's committed offsets and the high watermarks."},
		{"chronik_group_topic_lag_seconds", Gauge, "group, topic",
			"Estimated age of the oldest record that the group has not committed."},
		{"chronik_group_topic_behind_log_start_records", Gauge, "group, topic", "Offsets from the committed one onward that retention has deleted, also for unused groups."},
		{"chronik_group_topic_expired_records", Gauge, "group, topic", "Offsets that retention deleted unread."},
		{"chronik_group_topic_discarded_records", Gauge, "group, topic", "Records that a share group discarded at its delivery limit."},
		{"chronik_group_topic_expiring_records", Gauge, "group, topic", "Unread offsets that retention deletes soon."},
		{"chronik_group_topic_offset_expiring_partitions", Gauge, "group, topic", "Partitions with unread records whose offsets expire soon."},
		{"chronik_group_topic_unassigned_partitions", Gauge, "group, topic", "Partitions with unread records and no consumer."},
		{"chronik_group_topic_uncommitted_partitions", Gauge, "group, topic", "Partitions with new records and no offset."},
		{"chronik_group_topic_beyond_end_partitions", Gauge, "group, topic", "Partitions whose offset is beyond the end."},
		{"chronik_group_topic_unknown_partitions", Gauge, "group, topic", "Partitions whose end is unknown."},
	}},
	{"Replication", []family{
		{"chronik_partitions_led", Gauge, "", "Partitions that this node leads."},
		{"chronik_partitions_leaderless", Gauge, "", "Partitions of the cluster for which this node knows no leader."},
		{"chronik_topics_soft_deleted", Gauge, "", "Deleted topics that can still be undeleted."},
		{"chronik_partitions_offline", Gauge, "",
			"Partitions of the cluster whose leader is unknown or unreachable from this node."},
		{"chronik_partitions_under_replicated", Gauge, "",
			"Partitions led by this node that have a replica out of sync."},
		{"chronik_replicas_awake", Gauge, "", "Replicas on this node that are not quiesced."},
		{"chronik_leaderships_handed_over_total", Counter, "why", "Leadership transfers that this node started."},
		{"chronik_copies_resumed_total", Counter, "", "Interrupted segment copies that were resumed."},
		{"chronik_copy_sent_bytes_total", Counter, "", "Bytes of segments sent to peers for copies and repairs."},
		{"chronik_nodes", Gauge, "", "Members of the cluster."},
		{"chronik_nodes_unreachable", Gauge, "", "Members that this node reaches neither directly nor through another."},
		{"chronik_peer_round_trip_seconds", Gauge, "", "Median round trip of the direct links to other nodes."},
		{"chronik_peer_relayed_bytes_total", Counter, "", "Bytes passed on between nodes whose link is cut."},
		{"chronik_rack_crossed_bytes_total", Counter, "kind, topic", "Bytes exchanged with clients in other racks, or sent to nodes there."},
		{"chronik_rack_unknown_bytes_total", Counter, "kind, topic", "Bytes of clients and nodes whose rack is unknown."},
		{"chronik_rack_saved_bytes_total", Counter, "topic", "Bytes sent to other racks through the object store."},
		{"chronik_metadata_has_leader", Gauge, "", "1 if this node can reach a metadata leader, otherwise 0."},
	}},
	{"Storage", []family{
		{"chronik_disk_free_bytes", Gauge, "", "Free space on the file system of the data directory."},
		{"chronik_disk_total_bytes", Gauge, "", "Size of the file system of the data directory."},
		{"chronik_disk_seconds_to_full", Gauge, "",
			"Time until the disk is full at the recent rate; about 9.2e9 if free space is not shrinking."},
		{"chronik_wal_commit_seconds", Histogram, "", "Time to write and sync one round of the write-ahead log."},
		{"chronik_wal_rounds_total", Counter, "", "Rounds of the write-ahead log, each with one sync."},
		{"chronik_wal_writes_total", Counter, "", "Writes of replicas that were committed to the write-ahead log."},
		{"chronik_wal_bytes_total", Counter, "", "Bytes written to the write-ahead log."},
		{"chronik_kept_bytes", Gauge, "", "Size of the log's former files that segments refer to."},
		{"chronik_kept_dead_bytes", Gauge, "", "Estimate of the part of these files that no segment needs."},
		{"chronik_drained_bytes_total", Counter, "", "Bytes copied out of these files to reclaim their space, or to defragment them."},
		{"chronik_fetch_cache_bytes", Gauge, "", "Memory of the cache of recently written batches."},
		{"chronik_fetch_cache_limit_bytes", Gauge, "", "Its limit, which falls as the heap grows."},
		{"chronik_fetch_cache_served_bytes_total", Counter, "", "Bytes read from that cache instead of the disk."},
		{"chronik_segments_backlog_bytes", Gauge, "", "Bytes of records that are waiting to be written to segments."},
		{"chronik_conditions", Gauge, "kind, severity", "Lasting faults of this node, which cluster doctor explains."},
		{"chronik_segments_damaged_total", Counter, "", "Corrupt segments and indexes detected."},
		{"chronik_segments_repaired_total", Counter, "", "Corrupt segments and indexes repaired."},
		{"chronik_scrub_passes_total", Counter, "", "Completed background verifications of all segments."},
		{"chronik_scrub_bytes_total", Counter, "", "Bytes verified in the background."},
		{"chronik_scrub_damaged_total", Counter, "", "Corrupt files found by background verification."},
		{"chronik_compactions_total", Counter, "", "Completed log compactions."},
		{"chronik_compaction_bytes_total", Counter, "", "Bytes processed by log compaction."},
		{"chronik_compaction_records_removed_total", Counter, "", "Records removed by log compaction."},
	}},
	{"Reading tiered data", []family{
		{"chronik_remote_fetch_bytes_total", Counter, "", "Bytes of tiered batches served to readers."},
		{"chronik_remote_fetch_throttled_total", Counter, "",
			"Reads held back by remote.log.manager.fetch.max.bytes.per.second, or in favor of producers."},
		{"chronik_remote_downloads_total", Counter, "", "Downloads of tiered data, indexes included."},
		{"chronik_remote_download_bytes_total", Counter, "", "Bytes of tiered data downloaded and verified."},
		{"chronik_remote_download_errors_total", Counter, "cause",
			"Failed downloads of tiered data: unavailable, missing or corrupt."},
		{"chronik_remote_cache_bytes", Gauge, "", "Memory of the cache of tiered data, with downloads under way."},
		{"chronik_remote_cache_hits_total", Counter, "", "Reads that the cache of tiered data has served."},
		{"chronik_remote_cache_misses_total", Counter, "", "Downloads that a reader had to start and wait for."},
		{"chronik_remote_cache_evictions_total", Counter, "", "Ranges and indexes dropped from the cache for room."},
	}},
	{"Tiered storage: uploads and deletions", []family{
		{"chronik_tier_size_bytes", Gauge, "", "Bytes of batches in the object store, of the partitions that the node leads."},
		{"chronik_tier_copy_bytes_total", Counter, "", "Bytes of segments uploaded."},
		{"chronik_tier_copy_segments_total", Counter, "", "Segments uploaded."},
		{"chronik_tier_copy_errors_total", Counter, "", "Uploads that failed and will be retried."},
		{"chronik_tier_copy_lag_bytes", Gauge, "", "Bytes of closed segments that wait for their upload."},
		{"chronik_tier_copy_lag_segments", Gauge, "", "Closed segments that wait for their upload."},
		{"chronik_tier_delete_lag_bytes", Gauge, "", "Bytes of unused objects that wait for their deletion."},
		{"chronik_tier_delete_lag_objects", Gauge, "", "Unused objects that wait for their deletion."},
		{"chronik_tier_deleted_objects_total", Counter, "", "Objects deleted from the object store."},
		{"chronik_tier_sweeps_total", Counter, "", "Completed sweeps of the object store."},
		{"chronik_tier_sweep_errors_total", Counter, "", "Sweeps that failed and will be retried."},
	}},
	{"Iceberg tables", []family{
		{"chronik_table_rows_total", Counter, "", "Rows that this node has committed as a table's coordinator."},
		{"chronik_table_bad_rows_total", Counter, "", "Those of them with a kafka_error."},
		{"chronik_table_lag_seconds", Gauge, "",
			"Time since the slowest table last had all records of the partitions that this node leads."},
		{"chronik_table_written_bytes_total", Counter, "", "Bytes of data files and table metadata that were stored."},
		{"chronik_table_commits_total", Counter, "", "New versions of tables."},
		{"chronik_table_merges_total", Counter, "", "Those of them that merged small files."},
		{"chronik_table_deleted_files_total", Counter, "", "Files of tables that were deleted."},
		{"chronik_table_errors_total", Counter, "", "Rounds, deletions and commits to an outside catalog that will be retried."},
	}},
	{"Restoring", []family{
		{"chronik_restore_replicas_pending", Gauge, "", "Replicas that this node has yet to download."},
		{"chronik_restore_replicas_failed", Gauge, "", "Those of them whose last attempt has failed."},
		{"chronik_restore_pending_bytes", Gauge, "", "Bytes of record batches that this node has yet to download."},
		{"chronik_restore_partitions_dependent", Gauge, "",
			"Partitions of the cluster that still need the restore point from which they were restored."},
	}},
	{"Restore points", []family{
		{"chronik_backup_age_seconds", Gauge, "",
			"Age of the newest restore point; +Inf while scheduled points cannot be listed; " +
				"-1 if there is none, and on all nodes but the metadata leader."},
		{"chronik_backup_pause_seconds", Gauge, "", "How long the newest restore point held back transactions."},
		{"chronik_backup_points_total", Counter, "", "Restore points taken."},
		{"chronik_backup_failures_total", Counter, "", "Restore points abandoned."},
		{"chronik_backup_uploaded_bytes_total", Counter, "", "Bytes of records that this node uploaded for them."},
	}},
	{"Background tasks", []family{
		{"chronik_task_behind", Gauge, "task", "1 if a running task does not keep up, otherwise 0."},
		{"chronik_task_done_bytes", Gauge, "task", "Work that a running task has done."},
		{"chronik_task_total_bytes", Gauge, "task", "All work of a running task, if known."},
		{"chronik_task_bytes_per_second", Gauge, "task", "Recent rate of a running task, if known."},
		{"chronik_task_remaining_seconds", Gauge, "task", "Time until a running task ends, if known."},
	}},
	{"Autopilot", []family{
		{"chronik_autopilot_moves_running", Gauge, "", "Moves under way; 0 on all nodes but the metadata leader."},
		{"chronik_autopilot_moves_planned", Gauge, "", "Moves that wait or are only advised; likewise."},
		{"chronik_autopilot_actions_total", Counter, "kind", "Moves started or cancelled, and changes of nodes and voters."},
		{"chronik_autopilot_plans_total", Counter, "", "Plans computed."},
	}},
	{"Authentication", []family{
		{"chronik_authentications_total", Counter, "listener, result",
			"Logins by SASL or client certificate. Failures include failed TLS handshakes."},
		{"chronik_tls_certificate_expiry_timestamp_seconds", Gauge, "listener",
			"When the certificate that a listener serves expires, in Unix time."},
	}},
	{"Client telemetry", []family{
		{"chronik_telemetry_clients", Gauge, "", "Client instances known for telemetry."},
		{"chronik_telemetry_series", Gauge, "", "Series pushed by clients that are currently served."},
		{"chronik_telemetry_pushes_total", Counter, "", "Telemetry pushes accepted."},
		{"chronik_telemetry_refused_total", Counter, "", "Telemetry requests rejected."},
		{"chronik_telemetry_series_dropped_total", Counter, "", "Pushed series dropped because of the series limits."},
	}},
	{"Authorization and quotas", []family{
		{"chronik_authorization_denials_total", Counter, "", "Operations that ACLs denied."},
		{"chronik_audit_events_dropped_total", Counter, "", "Audit events that were not written."},
		{"chronik_quota_throttles_total", Counter, "", "Times that a client was found to be over a quota."},
	}},
	{"Node", []family{
		{"chronik_build_info", Gauge, "version, commit, goversion", "Always 1; the labels identify the build."},
		{"chronik_mailbox_depth", Gauge, "kind", "Messages queued for all actors of a kind."},
		{"chronik_mailbox_depth_max", Gauge, "kind", "Highest value of chronik_mailbox_depth so far."},
		{"chronik_faults_active", Gauge, "kind",
			"Injected faults that are active. Only with --enable-fault-injection."},
		{"chronik_faults_injected_total", Counter, "kind", "Faults injected. Only with --enable-fault-injection."},
		{"chronik_metrics_omitted", Gauge, "kind",
			"Groups, topics or partitions that are left out because of the series limits."},
		{"chronik_memory_budget_bytes", Gauge, "", "Memory of the node, from which its limits are derived."},
		{"chronik_memory_used_bytes", Gauge, "kind", "Memory accounted to a kind of state, such as partitions."},
		{"chronik_memory_limit_bytes", Gauge, "kind", "Limit of chronik_memory_used_bytes."},
		{"chronik_memory_pressure_total", Counter, "", "Times that the live heap came close to its limit."},
		{"chronik_memory_refusals_total", Counter, "kind",
			"Operations rejected because a kind of state is at its memory limit."},
		{"chronik_memory_evictions_total", Counter, "kind", "Idle items that were deleted early to free memory."},
		{"chronik_replicas_waiting_for_memory", Gauge, "",
			"Replicas that are not started because the node is at its partition limit."},
	}},
	{"Object store", []family{
		{"chronik_object_store_up", Gauge, "", "1 if the node can use its object store, otherwise 0."},
		{"chronik_object_store_url_hash", Gauge, "", "Checksum of the store's URL, or 0. It must be equal on all nodes."},
		{"chronik_object_store_requests_total", Counter, "operation",
			"Requests to object stores. The retries and parts of one request are not counted."},
		{"chronik_object_store_errors_total", Counter, "operation",
			"Requests that failed after their retries. A missing object is not an error."},
		{"chronik_object_store_bytes_total", Counter, "operation", "Bytes uploaded (put) and downloaded (get)."},
		{"chronik_transit_bytes_total", Counter, "", "Bytes of appends that followers have received through the object store."},
		{"chronik_transit_direct_bytes_total", Counter, "cause",
			"Bytes of appends that object.store.replication selects, but that were sent directly."},
		{"chronik_transit_fallbacks_total", Counter, "cause", "Times that a partition or a peer connection stopped using the object store."},
		{"chronik_transit_memory_bytes", Gauge, "", "Memory of appends on their way through the object store."},
	}},
	{"Cluster links", []family{
		{"chronik_link_up", Gauge, "link", "0 if the source cannot be used. The metadata leader reports these series."},
		{"chronik_link_lag_records", Gauge, "link", "Offsets that the mirrors lack; absent while unknown."},
		{"chronik_link_lag_seconds", Gauge, "link", "Age of the oldest missing record; absent while unknown."},
		{"chronik_link_bytes_total", Counter, "link", "Bytes copied."},
		{"chronik_link_partitions", Gauge, "link, state", "Partitions by the state of their topic."},
		{"chronik_link_stopped_partitions", Gauge, "link", "Partitions that no longer follow the source."},
		{"chronik_link_stranded_records", Gauge, "link", "Offsets that the source has beyond a promotion."},
	}},
	{"Series of kafka_exporter", []family{
		{"kafka_brokers", Gauge, "", "Nodes that the metadata leader can reach."},
		{"kafka_broker_info", Gauge, "id, address", "Always 1, for each reachable node."},
		{"kafka_topic_partitions", Gauge, "topic", "Partitions of the topic."},
		{"kafka_topic_partition_current_offset", Gauge, "topic, partition", "High watermark."},
		{"kafka_topic_partition_oldest_offset", Gauge, "topic, partition", "Log start offset."},
		{"kafka_topic_partition_leader", Gauge, "topic, partition", "Node id of the leader, or -1."},
		{"kafka_topic_partition_leader_is_preferred", Gauge, "topic, partition",
			"1 if the preferred replica leads, otherwise 0."},
		{"kafka_topic_partition_replicas", Gauge, "topic, partition", "Number of replicas."},
		{"kafka_topic_partition_in_sync_replica", Gauge, "topic, partition", "Number of in-sync replicas."},
		{"kafka_topic_partition_under_replicated_partition", Gauge, "topic, partition",
			"1 if a replica is out of sync, otherwise 0."},
		{"kafka_consumergroup_members", Gauge, "consumergroup", "Members of the group."},
		{"kafka_consumergroup_current_offset", Gauge, "consumergroup, topic, partition", "Committed offset."},
		{"kafka_consumergroup_current_offset_sum", Gauge, "consumergroup, topic", "Sum of the committed offsets."},
		{"kafka_consumergroup_lag", Gauge, "consumergroup, topic, partition",
			"High watermark minus committed offset."},
		{"kafka_consumergroup_lag_sum", Gauge, "consumergroup, topic", "Sum of the lag of the partitions."},
	}},
}
