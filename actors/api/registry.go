package api

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol"
)

// Row describes one API.
type Row struct {
	Key kmsg.Key
	// Min and Max are the versions that ApiVersions advertises.
	Min, Max int16
	// From is the lowest version that is served. Only Produce has it above Min: librdkafka stops
	// compressing if Produce 0 is not advertised. Apache Kafka therefore advertises it, too, and refuses
	// it (KIP-896).
	From   int16
	Handle func(*Call)
}

// registry has all APIs that are served, by key.
var registry map[int16]*Row

func init() { // a literal would be an initialization cycle through apiVersions
	rows := []Row{
		{kmsg.Produce, 0, 13, 3, produce},
		{kmsg.Fetch, 4, 18, 4, fetch},
		{kmsg.ListOffsets, 1, 11, 1, listOffsets},
		{kmsg.Metadata, 0, 13, 0, metadata},
		{kmsg.OffsetCommit, 2, 10, 2, offsetCommit},
		{kmsg.OffsetFetch, 1, 10, 1, offsetFetch},
		{kmsg.FindCoordinator, 0, 6, 0, findCoordinator},
		{kmsg.JoinGroup, 0, 9, 0, joinGroup},
		{kmsg.Heartbeat, 0, 4, 0, heartbeat},
		{kmsg.LeaveGroup, 0, 5, 0, leaveGroup},
		{kmsg.SyncGroup, 0, 5, 0, syncGroup},
		{kmsg.DescribeGroups, 0, 6, 0, describeGroups},
		{kmsg.ListGroups, 0, 5, 0, listGroups},
		{kmsg.SASLHandshake, 0, 1, 0, saslHandshake},
		{kmsg.SASLAuthenticate, 0, 2, 0, saslAuthenticate},
		{kmsg.DescribeUserSCRAMCredentials, 0, 0, 0, describeUserScramCredentials},
		{kmsg.AlterUserSCRAMCredentials, 0, 0, 0, alterUserScramCredentials},
		{kmsg.ApiVersions, 0, 4, 0, apiVersions},
		{kmsg.CreateTopics, 2, 7, 2, createTopics},
		{kmsg.DeleteTopics, 1, 6, 1, deleteTopics},
		{kmsg.DeleteRecords, 0, 2, 0, deleteRecords},
		{kmsg.InitProducerID, 0, 5, 0, initProducerID},
		{kmsg.AddPartitionsToTxn, 0, 5, 0, addPartitionsToTxn},
		{kmsg.AddOffsetsToTxn, 0, 4, 0, addOffsetsToTxn},
		{kmsg.TxnOffsetCommit, 0, 5, 0, txnOffsetCommit},
		{kmsg.EndTxn, 0, 5, 0, endTxn},
		{kmsg.WriteTxnMarkers, 1, 2, 1, writeTxnMarkers},
		{kmsg.DescribeTransactions, 0, 0, 0, describeTransactions},
		{kmsg.ListTransactions, 0, 2, 0, listTransactions},
		{kmsg.OffsetForLeaderEpoch, 2, 4, 2, offsetForLeaderEpoch},
		{kmsg.DescribeACLs, 1, 3, 1, describeACLs},
		{kmsg.CreateACLs, 1, 3, 1, createACLs},
		{kmsg.DeleteACLs, 1, 3, 1, deleteACLs},
		{kmsg.DescribeConfigs, 1, 4, 1, describeConfigs},
		{kmsg.AlterConfigs, 0, 2, 0, alterConfigs},
		{kmsg.AlterReplicaLogDirs, 1, 2, 1, alterReplicaLogDirs},
		{kmsg.DescribeLogDirs, 1, 5, 1, describeLogDirs},
		{kmsg.CreatePartitions, 0, 3, 0, createPartitions},
		{kmsg.DeleteGroups, 0, 2, 0, deleteGroups},
		{kmsg.ElectLeaders, 0, 2, 0, electLeaders},
		{kmsg.IncrementalAlterConfigs, 0, 1, 0, incrementalAlterConfigs},
		{kmsg.AlterPartitionAssignments, 0, 1, 0, alterPartitionReassignments},
		{kmsg.ListPartitionReassignments, 0, 0, 0, listPartitionReassignments},
		{kmsg.OffsetDelete, 0, 0, 0, offsetDelete},
		{kmsg.DescribeQuorum, 0, 2, 0, describeQuorum},
		{kmsg.DescribeCluster, 0, 2, 0, describeCluster},
		{kmsg.UpdateFeatures, 0, 2, 0, updateFeatures},
		{kmsg.UnregisterBroker, 0, 0, 0, unregisterBroker},
		{kmsg.DescribeProducers, 0, 0, 0, describeProducers},
		{kmsg.ConsumerGroupHeartbeat, 0, 1, 0, consumerGroupHeartbeat},
		{kmsg.ConsumerGroupDescribe, 0, 1, 0, consumerGroupDescribe},
		{kmsg.ShareGroupHeartbeat, 1, 1, 1, shareGroupHeartbeat},
		{kmsg.ShareGroupDescribe, 1, 1, 1, shareGroupDescribe},
		{kmsg.ShareFetch, 1, 2, 1, shareFetch},
		{kmsg.ShareAcknowledge, 1, 2, 1, shareAcknowledge},
		{kmsg.InitializeShareGroupState, 0, 0, 0, initializeShareGroupState},
		{kmsg.ReadShareGroupState, 0, 0, 0, readShareGroupState},
		{kmsg.WriteShareGroupState, 0, 1, 0, writeShareGroupState},
		{kmsg.DeleteShareGroupState, 0, 0, 0, deleteShareGroupState},
		{kmsg.ReadShareGroupStateSummary, 0, 1, 0, readShareGroupStateSummary},
		{kmsg.DescribeShareGroupOffsets, 0, 1, 0, describeShareGroupOffsets},
		{kmsg.AlterShareGroupOffsets, 0, 0, 0, alterShareGroupOffsets},
		{kmsg.DeleteShareGroupOffsets, 0, 0, 0, deleteShareGroupOffsets},
		{kmsg.GetTelemetrySubscriptions, 0, 0, 0, getTelemetrySubscriptions},
		{kmsg.PushTelemetry, 0, 0, 0, pushTelemetry},
		{kmsg.ListConfigResources, 0, 1, 0, listConfigResources},
		{kmsg.DescribeTopicPartitions, 0, 0, 0, describeTopicPartitions},
		{kmsg.AddRaftVoter, 0, 1, 0, addRaftVoter},
		{kmsg.RemoveRaftVoter, 0, 0, 0, removeRaftVoter},
		{kmsg.StreamsGroupHeartbeat, 0, 0, 0, streamsGroupHeartbeat},
		{kmsg.StreamsGroupDescribe, 0, 0, 0, streamsGroupDescribe},
	}
	registry = make(map[int16]*Row, len(rows))
	for i := range rows {
		registry[int16(rows[i].Key)] = &rows[i]
	}
}

// Find returns the row of an API, or nil if there is none, and whether this version is served.
func Find(key, version int16) (row *Row, served bool) {
	row = registry[key]
	return row, row != nil && version >= row.From && version <= row.Max
}

// Keys returns the keys of all APIs that are served, in ascending order.
func Keys() []int16 { return slices.Sorted(maps.Keys(registry)) }

// Unsupported returns the response to a request that is not served, or nil if there is none that the
// client could decode. ApiVersions has one in the layout of version 0 (KIP-511).
func Unsupported(h protocol.Header) kmsg.Response {
	if h.Key == int16(kmsg.ApiVersions) {
		return unsupportedApiVersions()
	}
	return nil
}
