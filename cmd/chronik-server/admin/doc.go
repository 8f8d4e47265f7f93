// Package admin inspects and changes a cluster through the Kafka API, and returns plain results. The command line
// and the web console share it. It works against Apache Kafka wherever Kafka has the API.
//
// A Client holds the connections. Its operations are grouped by subject into services, as in c.Topics.Create and
// c.Links.Verify. Add an operation to its service; only request routing and shared lookups belong on Client.
//
//	client.go       Client, errors, retries and metadata
//	services.go     the services and their subjects
//	offsets.go      positions in partitions
//	topic.go        list, describe, create, grow and delete topics; trim.go and trim_undated.go delete their oldest records
//	config.go       topic and broker configs; defaults.go finds the values that topics inherit
//	config_resource.go  configs of groups and of client metrics subscriptions; log levels
//	deletion.go     what a change would delete: deletion_preview.go asks the nodes, deletion_guess.go their configs
//	record.go       a record and its JSON form; record_parser.go and strictjson.go read it
//	produce.go      writing records; record_errors.go gets the broker's reason for a refusal
//	consume.go      reading records, alone or in a group; fetch_limiter.go bounds its memory, topic_watch.go finds outages
//	timestamps.go   records with timestamps after the year 2262
//	batch_producer.go  sends the batches that timestamps.go and transaction_writer.go build
//	group.go        list, describe and delete groups of all types
//	lag.go          a group's offsets and lag
//	reset.go        planning and applying an offset reset; reset_undo.go undoes it, reset_file.go reads offsets from CSV
//	revert.go       the commands that take changes of configs and quotas back
//	retries.go      setting up a share group's retries and, with retries_topic.go, its dead-letter topic
//	stuck_letters.go    dead letters that cannot be written
//	dead_letters.go listing dead letters, through log_reader.go; resend.go sends them again, resend_ledger.go notes which
//	transaction.go  list, describe and abort transactions; find hanging ones; transaction_open.go lists open ones
//	safeguards.go   whether a node is secured, and what it reports of backups
//	seeds.go        which cluster the bootstrap servers and advertised addresses lead to
//	contact.go      choosing nodes that have contact with the metadata quorum, and finding those that are cut off
//	routes.go       the bootstrap servers in use, and the advertised addresses that have failed
//	silence.go      ending the connections to a node that has stopped without closing them
//	cluster.go      View: nodes, replicas and the metadata quorum
//	traffic.go      the traffic between racks; traffic_bill.go prices it, without I/O
//	reassign.go     reassignments and elections
//	membership.go   removing a node; voters.go chooses the voters of the metadata quorum
//	features.go     raising the feature level
//	partition.go    single reads from a leader
//	rebalances.go   a group's rebalance history
//	user.go         users, passwords and logouts; user_groups.go has groups of users
//	token.go        delegation tokens
//	acl.go          ACLs, denials and observations
//	quota.go        client quotas
//	team.go         teams, derived from ACLs, members, rules and quotas; team_roles.go has the ACLs of each role
//	apply.go        what apply and export need: topics by name, cluster-wide configs, comparing passwords
//	node.go         nodes, their versions, and the steps that secure them
//	backup.go       restore points; store.go has the ownership of the object store
//	table.go        Iceberg tables; table_queries.go has what to paste into query engines
//	registry.go     clients of our schema registry and of outside ones
//	link.go         cluster links; link_check.go surveys a source, link_verify.go compares it with the mirrors
//	rescue.go       what a promotion has left behind: rescue_log.go finds it, rescue_schemas.go its schemas, and
//	                rescue_replay.go writes it again, through transaction_writer.go
//	doctor.go       gathers facts about the cluster
//	checks.go       judges them, without I/O
//
// Invariants:
//  1. Nothing here prints, prompts or parses flags. Strings in results and errors are the clients' own bytes: whoever
//     shows them escapes them.
//  2. The JSON names of results are a public interface. Lists are never null. An unknown offset or size is -1.
//  3. A change that loses data has a plan, which changes nothing, and a method that applies exactly that plan.
//  4. Every method ends with its context. Only RecordService.Consume and a Producer should run without a deadline.
package admin
