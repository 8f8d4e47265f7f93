//go:build e2e

package wire

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// accessRequest is a request of the authorization goldens, as JSON for kmsg's type. Text between < and > is
// repeated for each of accessTopics, with $t for its name and $id for its id. $g and $x are a group and a
// transactional id, $m is a member id, and $batch a record batch.
//
// Most of them pass the gate and then fail, or change nothing, so that their order does not matter.
type accessRequest struct {
	key  kmsg.Key
	body string
}

// accessTopics are named for what the partly allowed client may do: everything, describe, or nothing.
var accessTopics = []string{"ok-t", "see-t", "no-t", "ok-missing", "see-missing", "no-missing"}

const (
	eachPartition = `"Topics":[<{"Topic":"$t","TopicID":$id,"Partitions":[{"Partition":0}]}>]`
	eachIndex     = `"Topics":[<{"Topic":"$t","TopicID":$id,"Partitions":[0]}>]`
	unknownMember = `"Group":"$g","GroupID":"$g","MemberID":"$m"`
	staleProducer = `"TransactionalID":"$x","ProducerID":999999,"ProducerEpoch":1`
	noShareState  = `{"GroupID":"",` + eachPartition + `}`
	someACL       = `"ResourceType":"topic","ResourceName":"other","ResourcePatternType":"literal",` + someACLEntry
	someACLEntry  = `"Principal":"User:other","Host":"*","Operation":"read","PermissionType":"allow"`
	someResources = `{"ResourceType":"group_config","ResourceName":"$g"},` +
		`{"ResourceType":"client_metrics","ResourceName":"m"}`
	eachResource   = `"Resources":[<{"ResourceType":"topic","ResourceName":"$t"}>,` + someResources + `]`
	someGroups     = `"Groups":["ok-none","see-none","no-none"],"GroupIDs":["ok-none","see-none","no-none"]`
	withOperations = `"IncludeAuthorizedOperations":true`
	fetchTopics    = `"MaxBytes":1000,"SessionEpoch":-1,"Topics":[<{"Topic":"$t","TopicID":$id,"Partitions":[` +
		`{"CurrentLeaderEpoch":-1,"LastFetchedEpoch":-1,"PartitionMaxBytes":100,"HighWatermark":9223372036854775807}]}>]`
	produceTopics = `"Acks":-1,"TimeoutMillis":9000,"Topics":[<{"Topic":"$t","TopicID":$id,"Partitions":[` +
		`{"Partition":1,"Records":"$batch"}]}>]`
	topology = `"Topology":{"Subtopologies":[{"SubtopologyID":"0","SourceTopics":["ok-t","no-t"]}]}`
)

// aclsFrom returns a request that creates an ACL for each host.
func aclsFrom(hosts ...string) string {
	var acls []string
	for _, host := range hosts {
		acls = append(acls, "{"+strings.Replace(someACL, "*", host, 1)+"}")
	}
	return `{"Creations":[` + strings.Join(acls, ",") + `]}`
}

var accessRequests = []accessRequest{
	{kmsg.Produce, `{` + produceTopics + `}`},
	{kmsg.Fetch, `{` + fetchTopics + `}`},
	{kmsg.ListOffsets, `{"Topics":[<{"Topic":"$t","Partitions":[{"CurrentLeaderEpoch":-1,"Timestamp":-2}]}>]}`},
	{kmsg.Metadata, `{"Topics":[<{"Topic":"$t"}>]}`},
	{kmsg.Metadata, `{"Topics":[{"Topic":"ok-t"},{"Topic":"see-t"},{"Topic":"no-t"}],` +
		`"IncludeTopicAuthorizedOperations":true,"IncludeClusterAuthorizedOperations":true}`},
	{kmsg.OffsetCommit, `{"Group":"$g","Generation":-1,"Topics":[<{"Topic":"$t","TopicID":$id,"Partitions":[` +
		`{"Offset":5,"LeaderEpoch":-1,"Metadata":""}]}>]}`},
	{kmsg.OffsetFetch, `{"Group":"$g",` + eachIndex + `,"Groups":[{"Group":"$g","MemberEpoch":-1,` + eachIndex + `}]}`},
	{kmsg.FindCoordinator, `{"CoordinatorKey":"$g","CoordinatorKeys":["ok-g","no-g"]}`},
	{kmsg.JoinGroup, `{` + unknownMember + `,"SessionTimeoutMillis":1,"ProtocolType":"consumer"}`},
	{kmsg.Heartbeat, `{` + unknownMember + `}`},
	{kmsg.LeaveGroup, `{` + unknownMember + `,"Members":[{"MemberID":"m"}]}`},
	{kmsg.SyncGroup, `{` + unknownMember + `,"ProtocolType":"consumer","Protocol":"range"}`},
	{kmsg.DescribeGroups, `{"Groups":["ok-g","see-g","no-g"],` + withOperations + `}`},
	{kmsg.ListGroups, `{}`},
	{kmsg.ApiVersions, `{"ClientSoftwareName":"test","ClientSoftwareVersion":"1"}`},
	{kmsg.CreateTopics, `{"ValidateOnly":true,"TimeoutMillis":9000,` +
		`"Topics":[<{"Topic":"$t","NumPartitions":1,"ReplicationFactor":1}>,` +
		`{"Topic":"make-t","NumPartitions":1,"ReplicationFactor":1}]}`},
	{kmsg.DeleteRecords, `{"TimeoutMillis":9000,` + eachPartition + `}`},
	{kmsg.InitProducerID, `{"TransactionalID":"$x","TransactionTimeoutMillis":-5}`},
	{kmsg.InitProducerID, `{"ProducerID":5,"ProducerEpoch":-1}`},
	{kmsg.AddPartitionsToTxn, `{` + staleProducer + `,` + eachIndex + `,` +
		`"Transactions":[{` + staleProducer + `,` + eachIndex + `}]}`},
	{kmsg.AddOffsetsToTxn, `{` + staleProducer + `,"Group":"$g"}`},
	{kmsg.TxnOffsetCommit, `{` + staleProducer + `,"Group":"$g","Generation":-1,` +
		`"Topics":[{"Topic":"see-missing","TopicID":$id(see-missing),"Partitions":[{}]},` +
		`{"Topic":"ok-missing","TopicID":$id(ok-missing),"Partitions":[{}]}]}`},
	{kmsg.EndTxn, `{` + staleProducer + `}`},
	{kmsg.WriteTxnMarkers, `{"Markers":[{"ProducerID":7,"Topics":[{"Topic":"ok-missing","Partitions":[0]}]}]}`},
	{kmsg.DescribeTransactions, `{"TransactionalIDs":["ok-open","see-none","no-open"]}`},
	{kmsg.ListTransactions, `{}`},
	{kmsg.OffsetForLeaderEpoch, `{"ReplicaID":-1,"Topics":[<{"Topic":"$t","Partitions":[` +
		`{"CurrentLeaderEpoch":-1,"LeaderEpoch":-1}]}>]}`},
	{kmsg.DescribeACLs, `{"ResourceType":"topic","ResourceName":"see-t","ResourcePatternType":"match",` +
		`"Operation":"any","PermissionType":"any"}`},
	{kmsg.CreateACLs, `{"Creations":[{` + someACL + `},` +
		`{"ResourceType":"cluster","ResourceName":"mine","ResourcePatternType":"literal",` + someACLEntry + `},` +
		`{"ResourceType":"topic","ResourceName":"","ResourcePatternType":"literal",` + someACLEntry + `}]}`},
	{kmsg.CreateACLs, aclsFrom("192.0.2.0/24", "192.0.2.7/24", "2001:db8::/32", "192.0.2.0/33", "name/8", "192.0.2.0/",
		"::ffff:192.0.2.0/120", "")},
	{kmsg.DeleteACLs, `{"Filters":[{` + someACL + `}]}`},
	{kmsg.DescribeConfigs, `{"Resources":[<{"ResourceType":"topic","ResourceName":"$t","ConfigNames":["none"]}>,` +
		`{"ResourceType":"group_config","ResourceName":"$g","ConfigNames":["none"]},` +
		`{"ResourceType":"broker","ResourceName":"1","ConfigNames":["none"]}]}`},
	{kmsg.AlterConfigs, `{"ValidateOnly":true,` + eachResource + `}`},
	{kmsg.IncrementalAlterConfigs, `{"ValidateOnly":true,` + eachResource + `}`},
	{kmsg.AlterReplicaLogDirs, `{"Dirs":[{"Dir":"/none","Topics":[{"Topic":"ok-t","Partitions":[0]}]}]}`},
	{kmsg.DescribeLogDirs, `{"Topics":[]}`},
	{kmsg.CreatePartitions, `{"ValidateOnly":true,"TimeoutMillis":9000,"Topics":[<{"Topic":"$t","Count":3}>]}`},
	{kmsg.DeleteGroups, `{` + someGroups + `}`},
	{kmsg.ElectLeaders, `{"Topics":[{"Topic":"ok-t","Partitions":[0]}]}`},
	{kmsg.AlterPartitionAssignments, `{"Topics":[{"Topic":"ok-t","Partitions":[{}]}]}`},
	{kmsg.ListPartitionReassignments, `{}`},
	{kmsg.OffsetDelete, `{"Group":"$g","Topics":[<{"Topic":"$t","Partitions":[{"Partition":1}]}>]}`},
	{kmsg.DescribeClientQuotas, `{}`},
	{kmsg.AlterClientQuotas, `{"ValidateOnly":true,"Entries":[{"Entity":[{"Type":"user","Name":"u"}],` +
		`"Ops":[{"Key":"producer_byte_rate","Value":1}]}]}`},
	{kmsg.DescribeUserSCRAMCredentials, `{"Users":[{"Name":"u"}]}`},
	{kmsg.AlterUserSCRAMCredentials, `{"Deletions":[{"Name":"u","Mechanism":1}]}`},
	{kmsg.DescribeQuorum, `{"Topics":[{"Topic":"ok-t","Partitions":[{}]}]}`},
	{kmsg.DescribeCluster, `{"IncludeClusterAuthorizedOperations":true}`},
	{kmsg.UpdateFeatures,
		`{"ValidateOnly":true,"FeatureUpdates":[{"Feature":"none","MaxVersionLevel":1,"UpgradeType":1}]}`},
	{kmsg.UnregisterController, `{"ControllerID":99}`},
	{kmsg.StreamsGroupTopologyDescriptionUpdate, `{` + unknownMember + `}`},
	{kmsg.UnregisterBroker, `{"BrokerID":99}`},
	{kmsg.AddRaftVoter, `{"ClusterID":"another","VoterID":99}`},
	{kmsg.RemoveRaftVoter, `{"ClusterID":"another","VoterID":99}`},
	{kmsg.DescribeProducers, `{` + eachIndex + `}`},
	{kmsg.ConsumerGroupHeartbeat, `{` + unknownMember + `,"MemberEpoch":9,"SubscribedTopicNames":["ok-t","see-t"]}`},
	{kmsg.ConsumerGroupHeartbeat, `{` + unknownMember + `,"MemberEpoch":9,"SubscribedTopicNames":["ok-t","no-t"]}`},
	{kmsg.ConsumerGroupDescribe, `{` + someGroups + `}`},
	{kmsg.ShareGroupHeartbeat, `{` + unknownMember + `,"MemberEpoch":9,"SubscribedTopicNames":["ok-t","see-t"]}`},
	{kmsg.ShareGroupHeartbeat, `{` + unknownMember + `,"MemberEpoch":9,"SubscribedTopicNames":["ok-t","no-t"]}`},
	{kmsg.ShareGroupDescribe, `{` + someGroups + `}`},
	{kmsg.ShareFetch, `{` + unknownMember + `,"MaxBytes":100,"MaxRecords":1,"BatchSize":1,` +
		`"Topics":[{"TopicID":$id(no-t),"Partitions":[{"Partition":9}]}]}`},
	{kmsg.ShareAcknowledge, `{` + unknownMember + `,"ShareSessionEpoch":-1,"Topics":[{"TopicID":$id(no-t),` +
		`"Partitions":[{"Partition":9,"AcknowledgementBatches":[{"AcknowledgeTypes":[1]}]}]}]}`},
	{kmsg.InitializeShareGroupState, noShareState},
	{kmsg.ReadShareGroupState, noShareState},
	{kmsg.WriteShareGroupState, noShareState},
	{kmsg.DeleteShareGroupState, noShareState},
	{kmsg.ReadShareGroupStateSummary, noShareState},
	{kmsg.DescribeShareGroupOffsets, `{"Groups":[{"GroupID":"$g-share","Topics":[` +
		`{"Topic":"ok-missing","Partitions":[0]},{"Topic":"no-missing","Partitions":[0]}]}]}`},
	{kmsg.AlterShareGroupOffsets, `{"GroupID":"$g-share","Topics":[` +
		`{"Topic":"ok-missing","Partitions":[{}]},{"Topic":"no-missing","Partitions":[{}]}]}`},
	{kmsg.DeleteShareGroupOffsets, `{"GroupID":"$g-share","Topics":[{"Topic":"ok-missing"},{"Topic":"no-missing"}]}`},
	{kmsg.ListConfigResources, `{"ResourceTypes":[16]}`},
	{kmsg.DescribeTopicPartitions, `{"Topics":[<{"Topic":"$t"}>]}`},
	{kmsg.StreamsGroupHeartbeat, `{"Group":"$g-streams","MemberID":"m","MemberEpoch":9,` + topology + `}`},
	{kmsg.StreamsGroupDescribe, `{` + someGroups + `}`},
	{kmsg.DeleteTopics, `{"TopicNames":["ok-missing","see-missing","no-missing"],"Topics":[{"Topic":"ok-missing"},` +
		`{"Topic":"see-missing"},{"Topic":"no-missing"},{"TopicID":$id(ok-missing)}]}`},
}

// restrictedRequests are only for the clients that are not allowed everything: the answers would differ between
// brokers for other reasons, or the request would destroy what others need. from is their first version.
var restrictedRequests = []struct {
	from int16
	accessRequest
}{
	{0, accessRequest{kmsg.Metadata, `{"IncludeTopicAuthorizedOperations":true}`}},
	{12, accessRequest{kmsg.Metadata, `{"Topics":[<{"TopicID":$id}>]}`}},
	{4, accessRequest{kmsg.Metadata, `{"AllowAutoTopicCreation":true,"Topics":[{"Topic":"no-new"}]}`}},
	{0, accessRequest{kmsg.DescribeTopicPartitions, `{"ResponsePartitionLimit":2}`}},
	{0, accessRequest{kmsg.Produce, `{"TransactionID":"no-x","Acks":-1,"TimeoutMillis":9000,` +
		`"Topics":[{"Topic":"ok-t","TopicID":$id(ok-t),"Partitions":[{"Records":"$txnbatch"}]}]}`}},
	{0, accessRequest{kmsg.Fetch, `{"ReplicaID":7,` + fetchTopics + `}`}},
	{6, accessRequest{kmsg.TxnOffsetCommit, `{` + staleProducer + `,"Group":"$g","Generation":-1,` +
		`"Topics":[<{"TopicID":$id,"Partitions":[{"Partition":9}]}>]}`}},
	{15, accessRequest{kmsg.Fetch, `{"ReplicaState":{"ID":7},` + fetchTopics + `}`}},
	{2, accessRequest{kmsg.OffsetFetch, `{"Group":"$g","Groups":[{"Group":"$g","MemberEpoch":-1}]}`}},
	{1, accessRequest{kmsg.FindCoordinator,
		`{"CoordinatorType":1,"CoordinatorKey":"$x","CoordinatorKeys":["ok-x","no-x"]}`}},
	{6, accessRequest{kmsg.FindCoordinator, `{"CoordinatorType":2,"CoordinatorKeys":["g:AAAAAAAAAAAAAAAAAAAAAQ:0"]}`}},
	{0, accessRequest{kmsg.DeleteTopics, `{"TopicNames":["see-t","no-t"],"Topics":[{"Topic":"see-t"},{"Topic":"no-t"}]}`}},
	{6, accessRequest{kmsg.DeleteTopics, `{"Topics":[{"TopicID":$id(see-t)},{"TopicID":$id(no-t)}]}`}},
}

// liveGroups have a member that uses a topic which the partly allowed client may not describe: how it joins, and
// how the group is described.
var liveGroups = [][2]accessRequest{
	{{kmsg.ConsumerGroupHeartbeat, `{"Group":"ok-consumers","MemberID":"AAAAAAAAAAAAAAAAAAAAAg",` +
		`"RebalanceTimeoutMillis":60000,"SubscribedTopicNames":["ok-t","no-t"],"Topics":[]}`},
		{kmsg.ConsumerGroupDescribe, `{"Groups":["ok-consumers"]}`}},
	{{kmsg.ShareGroupHeartbeat, `{"GroupID":"ok-sharers","MemberID":"AAAAAAAAAAAAAAAAAAAAAg",` +
		`"SubscribedTopicNames":["ok-t","no-t"]}`},
		{kmsg.ShareGroupDescribe, `{"GroupIDs":["ok-sharers"]}`}},
	{{kmsg.StreamsGroupHeartbeat, `{"Group":"ok-streams","MemberID":"m","RebalanceTimeoutMillis":60000,"ProcessID":"p",` +
		`"ActiveTasks":[],"StandbyTasks":[],"WarmupTasks":[],` + topology + `}`},
		{kmsg.StreamsGroupDescribe, `{"Groups":["ok-streams"]}`}},
}
