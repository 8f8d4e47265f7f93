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
	// effect says what the API changes, and how that reaches the audit log.
	effect *effect
}

// registry has all APIs that are served, by key.
var registry map[int16]*Row

func init() { // a literal would be an initialization cycle through apiVersions
	rows := []Row{
		{kmsg.Produce, 0, 13, 3, produce, produceRule, routine},
		{kmsg.Fetch, 4, 18, 4, fetch, fetchRule, reads},
		{kmsg.ListOffsets, 1, 11, 1, listOffsets, onTopics(describeTopic), reads},
		{kmsg.Metadata, 0, 13, 0, metadata, metadataRule, routine},
		{kmsg.OffsetCommit, 2, 10, 2, offsetCommit, commitRule, offsetResets},
		{kmsg.OffsetFetch, 1, 10, 1, offsetFetch, offsetFetchRule, reads},
		{kmsg.FindCoordinator, 0, 6, 0, findCoordinator, coordinatorRule, routine},
		{kmsg.JoinGroup, 0, 9, 0, joinGroup, joinRule, routine},
		{kmsg.Heartbeat, 0, 4, 0, heartbeat, heartbeatRule, routine},
		{kmsg.LeaveGroup, 0, 5, 0, leaveGroup, leaveRule, memberRemovals},
		{kmsg.SyncGroup, 0, 5, 0, syncGroup, syncRule, routine},
		{kmsg.DescribeGroups, 0, 6, 0, describeGroups, describeGroupsRule, reads},
		{kmsg.ListGroups, 0, 5, 0, listGroups, listGroupsRule, reads},
		{kmsg.ApiVersions, 0, 5, 0, apiVersions, beforeLogin, reads},
		{kmsg.SASLHandshake, 0, 1, 0, saslHandshake, beforeLogin, routine},
		{kmsg.SASLAuthenticate, 0, 2, 0, saslAuthenticate, beforeLogin, routine},
		{kmsg.DescribeUserSCRAMCredentials, 0, 0, 0, describeUserScramCredentials, onCluster(seeCluster, refuseUsers),
			reads},
		{kmsg.AlterUserSCRAMCredentials, 0, 0, 0, alterUserScramCredentials, onCluster(alterCluster, refuseUserChanges),
			commands},
		{kmsg.CreateDelegationToken, 1, 3, 1, createDelegationToken, createTokenRule, commands},
		{kmsg.RenewDelegationToken, 1, 2, 1, renewDelegationToken, renewTokenRule, commands},
		{kmsg.ExpireDelegationToken, 1, 2, 1, expireDelegationToken, renewTokenRule, commands},
		{kmsg.DescribeDelegationToken, 1, 3, 1, describeDelegationToken, describeTokensRule, reads},
		{kmsg.CreateTopics, 2, 7, 2, createTopics, createTopicsRule, commands},
		{kmsg.DeleteTopics, 1, 6, 1, deleteTopics, deleteTopicsRule, commands},
		{kmsg.DeleteRecords, 0, 2, 0, deleteRecords, onTopics(deleteTopic), recordDeletions},
		{kmsg.InitProducerID, 0, 5, 0, initProducerID, initProducerRule, routine},
		{kmsg.AddPartitionsToTxn, 0, 5, 0, addPartitionsToTxn, addPartitionsRule, routine},
		{kmsg.AddOffsetsToTxn, 0, 4, 0, addOffsetsToTxn, addOffsetsRule, routine},
		{kmsg.TxnOffsetCommit, 0, 6, 0, txnOffsetCommit, txnCommitRule, routine},
		{kmsg.EndTxn, 0, 5, 0, endTxn, endTxnRule, routine},
		{kmsg.WriteTxnMarkers, 1, 2, 1, writeTxnMarkers, markersRule, forcedMarkers},
		{kmsg.DescribeTransactions, 0, 0, 0, describeTransactions, describeTxnsRule, reads},
		{kmsg.ListTransactions, 0, 2, 0, listTransactions, listTxnsRule, reads},
		{kmsg.OffsetForLeaderEpoch, 2, 4, 2, offsetForLeaderEpoch, epochRule, reads},
		{kmsg.DescribeACLs, 1, 3, 1, describeACLs, onCluster(seeCluster, clusterDenied.whole), reads},
		{kmsg.CreateACLs, 1, 3, 1, createACLs, onCluster(alterCluster, clusterDenied.each), commands},
		{kmsg.DeleteACLs, 1, 3, 1, deleteACLs, onCluster(alterCluster, clusterDenied.each), commands},
		{kmsg.DescribeConfigs, 1, 4, 1, describeConfigs, describeConfigsRule, reads},
		{kmsg.AlterConfigs, 0, 2, 0, alterConfigs, alterConfigsRule, commands},
		{kmsg.AlterReplicaLogDirs, 1, 2, 1, alterReplicaLogDirs, onCluster(alterCluster, refuseLogDirs), logDirMoves},
		{kmsg.DescribeLogDirs, 1, 5, 1, describeLogDirs, onCluster(seeCluster, clusterDenied.whole), reads},
		{kmsg.CreatePartitions, 0, 3, 0, createPartitions, createPartitionsRule, commands},
		{kmsg.DeleteGroups, 0, 3, 0, deleteGroups, deleteGroupsRule, groupDeletions},
		{kmsg.ElectLeaders, 0, 2, 0, electLeaders, onCluster(alterCluster, clusterDenied.everywhere), elections},
		{kmsg.IncrementalAlterConfigs, 0, 1, 0, incrementalAlterConfigs, incrementalConfigsRule, commands},
		{kmsg.AlterPartitionAssignments, 0, 1, 0, alterPartitionReassignments,
			onCluster(alterCluster, clusterDenied.everywhere), commands},
		{kmsg.ListPartitionReassignments, 0, 0, 0, listPartitionReassignments,
			onCluster(seeCluster, clusterDenied.whole), reads},
		{kmsg.OffsetDelete, 0, 0, 0, offsetDelete, offsetDeleteRule, offsetDeletions},
		{kmsg.DescribeClientQuotas, 0, 1, 0, describeClientQuotas,
			onCluster(describeClusterConfigs, bare(clusterDenied.code).whole), reads},
		{kmsg.AlterClientQuotas, 0, 1, 0, alterClientQuotas, onCluster(alterClusterConfigs, clusterDenied.each),
			commands},
		{kmsg.DescribeQuorum, 0, 2, 0, describeQuorum, onCluster(seeCluster, clusterDenied.whole), reads},
		{kmsg.DescribeCluster, 0, 2, 0, describeCluster, describeClusterRule, reads},
		{kmsg.UpdateFeatures, 0, 2, 0, updateFeatures, adminRule, commands},
		{kmsg.UnregisterBroker, 0, 0, 0, unregisterBroker, adminRule, commands},
		{kmsg.DescribeProducers, 0, 0, 0, describeProducers, onTopics(readTopic), reads},
		{kmsg.ConsumerGroupHeartbeat, 0, 1, 0, consumerGroupHeartbeat, consumerHeartbeatRule, routine},
		{kmsg.ConsumerGroupDescribe, 0, 1, 0, consumerGroupDescribe, consumerDescribeRule, reads},
		{kmsg.ShareGroupHeartbeat, 1, 1, 1, shareGroupHeartbeat, shareHeartbeatRule, routine},
		{kmsg.ShareGroupDescribe, 1, 1, 1, shareGroupDescribe, shareDescribeRule, reads},
		{kmsg.ShareFetch, 1, 2, 1, shareFetch, shareFetchRule, routine},
		{kmsg.ShareAcknowledge, 1, 2, 1, shareAcknowledge, shareAckRule, routine},
		{kmsg.InitializeShareGroupState, 0, 0, 0, initializeShareGroupState, shareStateRule, shareStateInits},
		{kmsg.ReadShareGroupState, 0, 0, 0, readShareGroupState, shareStateRule, reads},
		{kmsg.WriteShareGroupState, 0, 1, 0, writeShareGroupState, shareStateRule, shareStateWrites},
		{kmsg.DeleteShareGroupState, 0, 0, 0, deleteShareGroupState, shareStateRule, shareStateDeletions},
		{kmsg.ReadShareGroupStateSummary, 0, 1, 0, readShareGroupStateSummary, shareStateRule, reads},
		{kmsg.DescribeShareGroupOffsets, 0, 1, 0, describeShareGroupOffsets, describeShareOffsetsRule, reads},
		{kmsg.AlterShareGroupOffsets, 0, 0, 0, alterShareGroupOffsets, alterShareOffsetsRule, shareOffsetResets},
		{kmsg.DeleteShareGroupOffsets, 0, 0, 0, deleteShareGroupOffsets, deleteShareOffsetsRule, shareOffsetDeletions},
		{kmsg.GetTelemetrySubscriptions, 0, 0, 0, getTelemetrySubscriptions, anyClient, routine},
		{kmsg.PushTelemetry, 0, 0, 0, pushTelemetry, anyClient, routine},
		{kmsg.ListConfigResources, 0, 1, 0, listConfigResources,
			onCluster(describeClusterConfigs, clusterDenied.whole), reads},
		{kmsg.DescribeTopicPartitions, 0, 0, 0, describeTopicPartitions, topicPartitionsRule, reads},
		{kmsg.AddRaftVoter, 0, 1, 0, addRaftVoter, adminRule, commands},
		{kmsg.RemoveRaftVoter, 0, 0, 0, removeRaftVoter, adminRule, commands},
		{kmsg.StreamsGroupHeartbeat, 0, 1, 0, streamsGroupHeartbeat, streamsHeartbeatRule, routine},
		{kmsg.StreamsGroupDescribe, 0, 1, 0, streamsGroupDescribe, streamsDescribeRule, reads},
		{kmsg.StreamsGroupTopologyDescriptionUpdate, 0, 0, 0, updateTopologyDescription, topologyRule, topologyUpdates},
		{kmsg.UnregisterController, 0, 0, 0, unregisterController, adminRule, commands},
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
