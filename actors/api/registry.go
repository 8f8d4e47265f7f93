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
	handle func(*Call)
	// access says what the API needs. Serve enforces it before it calls handle.
	access *rule
}

// registry has all APIs that are served, by key.
var registry map[int16]*Row

func init() { // a literal would be an initialization cycle through apiVersions
	rows := []Row{
		{kmsg.Produce, 0, 13, 3, produce, produceRule},
		{kmsg.Fetch, 4, 18, 4, fetch, fetchRule},
		{kmsg.ListOffsets, 1, 11, 1, listOffsets, onTopics(describeTopic)},
		{kmsg.Metadata, 0, 13, 0, metadata, metadataRule},
		{kmsg.OffsetCommit, 2, 10, 2, offsetCommit, commitRule},
		{kmsg.OffsetFetch, 1, 10, 1, offsetFetch, offsetFetchRule},
		{kmsg.FindCoordinator, 0, 6, 0, findCoordinator, coordinatorRule},
		{kmsg.JoinGroup, 0, 9, 0, joinGroup, joinRule},
		{kmsg.Heartbeat, 0, 4, 0, heartbeat, heartbeatRule},
		{kmsg.LeaveGroup, 0, 5, 0, leaveGroup, leaveRule},
		{kmsg.SyncGroup, 0, 5, 0, syncGroup, syncRule},
		{kmsg.DescribeGroups, 0, 6, 0, describeGroups, describeGroupsRule},
		{kmsg.ListGroups, 0, 5, 0, listGroups, listGroupsRule},
		{kmsg.ApiVersions, 0, 4, 0, apiVersions, beforeLogin},
		{kmsg.SASLHandshake, 0, 1, 0, saslHandshake, beforeLogin},
		{kmsg.SASLAuthenticate, 0, 2, 0, saslAuthenticate, beforeLogin},
		{kmsg.DescribeUserSCRAMCredentials, 0, 0, 0, describeUserScramCredentials, onCluster(seeCluster, refuseUsers)},
		{kmsg.AlterUserSCRAMCredentials, 0, 0, 0, alterUserScramCredentials, onCluster(alterCluster, refuseUserChanges)},
		{kmsg.CreateDelegationToken, 1, 3, 1, createDelegationToken, createTokenRule},
		{kmsg.RenewDelegationToken, 1, 2, 1, renewDelegationToken, renewTokenRule},
		{kmsg.ExpireDelegationToken, 1, 2, 1, expireDelegationToken, renewTokenRule},
		{kmsg.DescribeDelegationToken, 1, 3, 1, describeDelegationToken, describeTokensRule},
		{kmsg.CreateTopics, 2, 7, 2, createTopics, createTopicsRule},
		{kmsg.DeleteTopics, 1, 6, 1, deleteTopics, deleteTopicsRule},
		{kmsg.DeleteRecords, 0, 2, 0, deleteRecords, onTopics(deleteTopic)},
		{kmsg.InitProducerID, 0, 5, 0, initProducerID, initProducerRule},
		{kmsg.AddPartitionsToTxn, 0, 5, 0, addPartitionsToTxn, addPartitionsRule},
		{kmsg.AddOffsetsToTxn, 0, 4, 0, addOffsetsToTxn, addOffsetsRule},
		{kmsg.TxnOffsetCommit, 0, 5, 0, txnOffsetCommit, txnCommitRule},
		{kmsg.EndTxn, 0, 5, 0, endTxn, endTxnRule},
		{kmsg.WriteTxnMarkers, 1, 2, 1, writeTxnMarkers, markersRule},
		{kmsg.DescribeTransactions, 0, 0, 0, describeTransactions, describeTxnsRule},
		{kmsg.ListTransactions, 0, 2, 0, listTransactions, listTxnsRule},
		{kmsg.OffsetForLeaderEpoch, 2, 4, 2, offsetForLeaderEpoch, epochRule},
		{kmsg.DescribeACLs, 1, 3, 1, describeACLs, onCluster(seeCluster, clusterDenied.whole)},
		{kmsg.CreateACLs, 1, 3, 1, createACLs, onCluster(alterCluster, clusterDenied.each)},
		{kmsg.DeleteACLs, 1, 3, 1, deleteACLs, onCluster(alterCluster, clusterDenied.each)},
		{kmsg.DescribeConfigs, 1, 4, 1, describeConfigs, describeConfigsRule},
		{kmsg.AlterConfigs, 0, 2, 0, alterConfigs, alterConfigsRule},
		{kmsg.AlterReplicaLogDirs, 1, 2, 1, alterReplicaLogDirs, onCluster(alterCluster, refuseLogDirs)},
		{kmsg.DescribeLogDirs, 1, 5, 1, describeLogDirs, onCluster(seeCluster, clusterDenied.whole)},
		{kmsg.CreatePartitions, 0, 3, 0, createPartitions, createPartitionsRule},
		{kmsg.DeleteGroups, 0, 2, 0, deleteGroups, deleteGroupsRule},
		{kmsg.ElectLeaders, 0, 2, 0, electLeaders, onCluster(alterCluster, clusterDenied.everywhere)},
		{kmsg.IncrementalAlterConfigs, 0, 1, 0, incrementalAlterConfigs, incrementalConfigsRule},
		{kmsg.AlterPartitionAssignments, 0, 1, 0, alterPartitionReassignments, reassignRule},
		{kmsg.ListPartitionReassignments, 0, 0, 0, listPartitionReassignments,
			onCluster(seeCluster, clusterDenied.whole)},
		{kmsg.OffsetDelete, 0, 0, 0, offsetDelete, offsetDeleteRule},
		{kmsg.DescribeClientQuotas, 0, 1, 0, describeClientQuotas,
			onCluster(describeClusterConfigs, bare(clusterDenied.code).whole)},
		{kmsg.AlterClientQuotas, 0, 1, 0, alterClientQuotas, onCluster(alterClusterConfigs, clusterDenied.each)},
		{kmsg.DescribeQuorum, 0, 2, 0, describeQuorum, onCluster(seeCluster, clusterDenied.whole)},
		{kmsg.DescribeCluster, 0, 2, 0, describeCluster, describeClusterRule},
		{kmsg.UpdateFeatures, 0, 2, 0, updateFeatures, adminRule},
		{kmsg.UnregisterBroker, 0, 0, 0, unregisterBroker, adminRule},
		{kmsg.DescribeProducers, 0, 0, 0, describeProducers, onTopics(readTopic)},
		{kmsg.ConsumerGroupHeartbeat, 0, 1, 0, consumerGroupHeartbeat, consumerHeartbeatRule},
		{kmsg.ConsumerGroupDescribe, 0, 1, 0, consumerGroupDescribe, consumerDescribeRule},
		{kmsg.ShareGroupHeartbeat, 1, 1, 1, shareGroupHeartbeat, shareHeartbeatRule},
		{kmsg.ShareGroupDescribe, 1, 1, 1, shareGroupDescribe, shareDescribeRule},
		{kmsg.ShareFetch, 1, 2, 1, shareFetch, shareFetchRule},
		{kmsg.ShareAcknowledge, 1, 2, 1, shareAcknowledge, shareAckRule},
		{kmsg.InitializeShareGroupState, 0, 0, 0, initializeShareGroupState, shareStateRule},
		{kmsg.ReadShareGroupState, 0, 0, 0, readShareGroupState, shareStateRule},
		{kmsg.WriteShareGroupState, 0, 1, 0, writeShareGroupState, shareStateRule},
		{kmsg.DeleteShareGroupState, 0, 0, 0, deleteShareGroupState, shareStateRule},
		{kmsg.ReadShareGroupStateSummary, 0, 1, 0, readShareGroupStateSummary, shareStateRule},
		{kmsg.DescribeShareGroupOffsets, 0, 1, 0, describeShareGroupOffsets, describeShareOffsetsRule},
		{kmsg.AlterShareGroupOffsets, 0, 0, 0, alterShareGroupOffsets, alterShareOffsetsRule},
		{kmsg.DeleteShareGroupOffsets, 0, 0, 0, deleteShareGroupOffsets, deleteShareOffsetsRule},
		{kmsg.GetTelemetrySubscriptions, 0, 0, 0, getTelemetrySubscriptions, anyClient},
		{kmsg.PushTelemetry, 0, 0, 0, pushTelemetry, anyClient},
		{kmsg.ListConfigResources, 0, 1, 0, listConfigResources,
			onCluster(describeClusterConfigs, clusterDenied.whole)},
		{kmsg.DescribeTopicPartitions, 0, 0, 0, describeTopicPartitions, topicPartitionsRule},
		{kmsg.AddRaftVoter, 0, 1, 0, addRaftVoter, adminRule},
		{kmsg.RemoveRaftVoter, 0, 0, 0, removeRaftVoter, adminRule},
		{kmsg.StreamsGroupHeartbeat, 0, 0, 0, streamsGroupHeartbeat, streamsHeartbeatRule},
		{kmsg.StreamsGroupDescribe, 0, 0, 0, streamsGroupDescribe, streamsDescribeRule},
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
