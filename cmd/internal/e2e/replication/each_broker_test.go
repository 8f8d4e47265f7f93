//go:build e2e

package replication

import (
	"encoding/json"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/batch"
	"chronik/protocol/must"
)

// brokerProbe is a request that each of three brokers gets. Node 1 leads t-0, node 2 follows, and node 3 has no replica.
type brokerProbe struct {
	key     kmsg.Key
	version int16
	body    string // JSON, without its braces
	// others is the answer of nodes 2 and 3 where it differs from Apache Kafka's on purpose.
	others string
}

func partitionProbes() []brokerProbe {
	const index = `"Topics":[{"Topic":"t","Partitions":[0]}]`
	const noOffset = "Partition:0 ErrorCode:6 Offset:-1" // cluster links use replica id -2, and need the leader's offsets
	with := func(fields string) string { return `"Topics":[{"Topic":"t","Partitions":[{` + fields + `}]}]` }
	fetch := func(offset int) string {
		return with(fmt.Sprint(`"CurrentLeaderEpoch":-1,"LastFetchedEpoch":-1,"PartitionMaxBytes":999,"FetchOffset":`, offset,
			`,"HighWatermark":`, math.MaxInt64))
	}
	list := func(at int) string { return with(fmt.Sprint(`"CurrentLeaderEpoch":-1,"Timestamp":`, at)) }
	records := string(must.JSON(batch.Build(batch.Params{}, []batch.Record{{Timestamp: 1}})))
	return []brokerProbe{
		{kmsg.Fetch, 10, fetch(0), ""},
		{kmsg.Fetch, 11, fetch(0), ""},
		{kmsg.Fetch, 12, fetch(0), ""},
		{kmsg.Fetch, 10, fetch(9), ""},
		{kmsg.Fetch, 11, fetch(9), "ErrorCode:0 Partition:0 ErrorCode:6 HighWatermark:-1 EndOffset:-1 EndOffset:-1"},
		{kmsg.Fetch, 10, `"ReplicaID":-2,` + fetch(0), ""},
		{kmsg.ListOffsets, 7, list(-1), ""},
		{kmsg.ListOffsets, 7, `"ReplicaID":-2,` + list(-1), noOffset},
		{kmsg.ListOffsets, 7, `"ReplicaID":-2,` + list(-2), noOffset},
		{kmsg.ListOffsets, 7, `"ReplicaID":-2,` + list(0), noOffset},
		{kmsg.OffsetForLeaderEpoch, 4, with(`"CurrentLeaderEpoch":-1,"LeaderEpoch":99`), ""},
		{kmsg.OffsetForLeaderEpoch, 4, with(`"CurrentLeaderEpoch":99`), "ErrorCode:6 Partition:0 EndOffset:-1"},
		{kmsg.DescribeProducers, 0, index, ""},
		{kmsg.DescribeLogDirs, 4, index, ""},
		{kmsg.AlterReplicaLogDirs, 2, `"Dirs":[{"Dir":"/missing",` + index + `}]`, ""},
		{kmsg.DeleteRecords, 2, with(`"Offset":0`), ""},
		{kmsg.ElectLeaders, 2, index, ""},
		{kmsg.ListPartitionReassignments, 0, index, ""},
		{kmsg.DescribeTopicPartitions, 0, `"Topics":[{"Topic":"t"}]`, ""},
		{kmsg.DescribeCluster, 1, "", ""},
		{kmsg.DescribeQuorum, 1, `"Topics":[{"Topic":"__cluster_metadata","Partitions":[{}]}]`, ""},
		{kmsg.DescribeConfigs, 4, `"Resources":[{"ResourceType":"BROKER","ResourceName":"1"}]`, ""},
		{kmsg.DescribeConfigs, 4, `"Resources":[{"ResourceType":"BROKER_LOGGER","ResourceName":"1"}]`, ""},
		{kmsg.IncrementalAlterConfigs, 1, `"Resources":[{"ResourceType":"BROKER","ResourceName":"1"}]`, "ErrorCode:0"},
		{kmsg.IncrementalAlterConfigs, 1, `"Resources":[{"ResourceType":"BROKER_LOGGER","ResourceName":"1"}]`, ""},
		{kmsg.Produce, 9, with(`"Records":` + records), ""},
		{kmsg.WriteTxnMarkers, 1, `"Markers":[{"ProducerID":77,` + index + `}]`, "Partition:0 ErrorCode:6"},
	}
}

// coordinatorProbes are about a group or a transaction, whose coordinator may be any node.
func coordinatorProbes() (all []brokerProbe) {
	const ids = `"Group":"g","MemberID":"m","TransactionalID":"x","TransactionalIDs":["x"],"ProducerID":77`
	for _, key := range []kmsg.Key{kmsg.ListGroups, kmsg.ListTransactions, kmsg.DescribeTransactions, kmsg.Heartbeat,
		kmsg.SyncGroup, kmsg.LeaveGroup, kmsg.OffsetDelete, kmsg.AddOffsetsToTxn, kmsg.EndTxn} {
		all = append(all, brokerProbe{key: key, body: ids})
	}
	all = append(all, brokerProbe{key: kmsg.OffsetFetch, version: 7, body: ids})
	for _, key := range []kmsg.Key{kmsg.DescribeGroups, kmsg.ConsumerGroupDescribe, kmsg.DeleteGroups} {
		all = append(all, brokerProbe{key: key, body: `"Groups":["g"]`})
	}
	return all
}

var comparedFields = regexp.MustCompile(`"(ErrorCode|Partition|Offset|EndOffset|HighWatermark|CurrentTxnStartOffset|Group|TransactionalID)":[^,}]+`)

// answers returns the fields of each broker's response that do not depend on the implementation.
func (p brokerProbe) answers(t *testing.T, addr string) (all []string) {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(int16(p.key), p.version)
	cl := e2e.Client(t, []string{addr}, kgo.MaxVersions(versions))
	defer cl.Close()
	for id := 1; id <= 3; id++ {
		req := p.key.Request()
		if err := json.Unmarshal([]byte("{"+p.body+"}"), req); err != nil {
			t.Fatal(err)
		}
		resp, err := cl.Broker(id).Request(e2e.Within(t), req)
		if err != nil {
			all = append(all, err.Error())
			continue
		}
		if quorum, ok := resp.(*kmsg.DescribeQuorumResponse); ok {
			quorum.Topics[0].Partitions[0].HighWatermark = 0
		}
		fields := comparedFields.FindAllString(string(must.JSON(resp)), -1)
		all = append(all, strings.ReplaceAll(strings.Join(fields, " "), `"`, ""))
	}
	return all
}

// prepareProbes creates topic t with an open transaction of x, and an offset of group g.
func prepareProbes(t *testing.T, addr string) {
	c := e2e.CommandLine{T: t, Addrs: []string{addr}}
	cl := c.Client(kgo.TransactionalID("x"), kgo.TransactionTimeout(10*time.Minute))
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "t", NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1, 2}}}}}
	_, err := create.RequestWith(t.Context(), cl)
	c.Must(err)
	c.Must(cl.BeginTransaction())
	c.Must(cl.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr())
	e2e.Eventually(t, time.Minute, "a commit, and the follower's copy", func() error {
		if got := partitionProbes()[1].answers(t, addr); got[0] != got[1] {
			return fmt.Errorf("fetched %q", got)
		}
		return kadm.NewClient(cl).CommitAllOffsets(t.Context(), "g", kadm.Offsets{"t": {0: {Topic: "t", LeaderEpoch: -1}}})
	})
}

func TestEachBrokerAnswersLikeKafka(t *testing.T) {
	suite.Require(t, suite.Extended)
	kafka := e2e.StartKafkas(t, 3, "256m", "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
		"log.cleaner.dedupe.buffer.size=2000000")[0].Addr
	chronik := e2e.StartCluster(t, 3).Addrs()[0]
	prepareProbes(t, kafka)
	prepareProbes(t, chronik)
	for _, p := range slices.Concat(partitionProbes(), coordinatorProbes()) {
		got, want := p.answers(t, chronik), p.answers(t, kafka)
		if p.others != "" {
			want[1], want[2] = p.others, p.others
		}
		if slices.Contains(coordinatorProbes(), p) {
			slices.Sort(got)
			slices.Sort(want)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s %d %s:\n got %q\nwant %q", p.key.Name(), p.version, p.body, got, want)
		}
	}
	out, err := e2e.Java(t, time.Minute, "", "kafka-transactions", "--bootstrap-server", chronik,
		"find-hanging", "--broker-id", "2")
	if err != nil {
		t.Errorf("find-hanging: %v\n%s", err, out)
	}
}
