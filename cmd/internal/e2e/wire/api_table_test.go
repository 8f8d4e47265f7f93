//go:build e2e

package wire

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/api"
	"chronik/cmd/internal/e2e"
)

var update = flag.Bool("update", false, "rewrite the table in apis.md")

// heldBy names, for every API, the tests with real clients and processes that would go red without it. TestGoldens and
// TestGoldensFillEveryField hold all of them, at every version.
var heldBy = map[kmsg.Key]string{
	kmsg.Produce:                      "TestJavaTools TestBadBatches TestKillNine",
	kmsg.Fetch:                        "TestJavaTools TestFetchFromFollower TestKillNine",
	kmsg.ListOffsets:                  "TestJavaTools TestTopicConfigs",
	kmsg.Metadata:                     "TestAdvertisedIsWhereTheClientConnected TestFailover",
	kmsg.OffsetCommit:                 "TestKafkaPython TestFailover",
	kmsg.OffsetFetch:                  "TestKafkaPython TestFailover",
	kmsg.FindCoordinator:              "TestAdvertisedIsWhereTheClientConnected TestFailover",
	kmsg.JoinGroup:                    "TestFranzGo TestConfluentPython TestKafkaJS",
	kmsg.Heartbeat:                    "TestFranzGo TestConfluentPython TestKafkaJS",
	kmsg.LeaveGroup:                   "TestFranzGo TestConfluentPython TestKafkaJS",
	kmsg.SyncGroup:                    "TestFranzGo TestConfluentPython TestKafkaJS",
	kmsg.DescribeGroups:               "TestJavaTools TestKafkaPython",
	kmsg.ListGroups:                   "TestJavaTools TestKafkaPython",
	kmsg.SASLHandshake:                "TestSecureClients",
	kmsg.SASLAuthenticate:             "TestSecureClients",
	kmsg.DescribeUserSCRAMCredentials: "TestSecureClients",
	kmsg.AlterUserSCRAMCredentials:    "TestSecureClients",
	kmsg.ApiVersions:                  "TestAdvertisedRanges TestHostileBytes",
	kmsg.CreateTopics:                 "TestJavaTools TestChecklist",
	kmsg.DeleteTopics:                 "TestJavaTools TestDeletedTopicLeaves",
	kmsg.DeleteRecords:                "TestJavaTools TestTopicConfigs",
	kmsg.InitProducerID:               "TestJavaTools TestKillNine",
	kmsg.OffsetForLeaderEpoch:         "TestAdminAcrossLeaders",
	kmsg.DescribeACLs:                 "TestNoACLs TestJavaAccessTools",
	kmsg.CreateACLs:                   "TestNoACLs TestJavaAccessTools",
	kmsg.DeleteACLs:                   "TestNoACLs TestJavaAccessTools",
	kmsg.DescribeConfigs:              "TestConfigs TestBrokerDefaults",
	kmsg.AlterConfigs:                 "TestAdminAcrossLeaders",
	kmsg.DescribeLogDirs:              "TestJavaTools TestFullDisk",
	kmsg.AlterReplicaLogDirs:          "TestLogDirsAndResources",
	kmsg.ListConfigResources:          "TestLogDirsAndResources",
	kmsg.CreatePartitions:             "TestJavaTools",
	kmsg.DeleteGroups:                 "TestJavaTools TestKafkaPython",
	kmsg.ElectLeaders:                 "TestReassignTools TestLeadersGoBack",
	kmsg.IncrementalAlterConfigs:      "TestConfigs TestThrottle",
	kmsg.AlterPartitionAssignments:    "TestReassign TestReassignTools TestClusterCommand",
	kmsg.ListPartitionReassignments:   "TestReassignTools TestClusterCommand",
	kmsg.OffsetDelete:                 "TestAdminAcrossLeaders",
	kmsg.DescribeQuorum:               "TestMetadataQuorumTool TestVoters",
	kmsg.DescribeCluster:              "TestAdvertisedIsWhereTheClientConnected TestClusterCommand",
	kmsg.UpdateFeatures:               "TestFeatures",
	kmsg.UnregisterBroker:             "TestClusterCommand TestClusterDeadNode",
	kmsg.DescribeProducers:            "TestAdminAcrossLeaders",
	kmsg.DescribeTopicPartitions:      "TestJavaTools",
	kmsg.ConsumerGroupHeartbeat:       "TestConsumerProtocol TestConsumerProtocolFailover TestOnlineUpgrade",
	kmsg.ConsumerGroupDescribe:        "TestConsumerProtocol TestOnlineUpgrade",
	kmsg.ShareGroupHeartbeat:          "TestShareGroup TestShareGroupKill",
	kmsg.ShareGroupDescribe:           "TestShareGroup",
	kmsg.ShareFetch:                   "TestShareGroup TestShareGroupKill",
	kmsg.ShareAcknowledge:             "TestShareGroup TestShareGroupKill",
	kmsg.InitializeShareGroupState:    "TestShareState",
	kmsg.ReadShareGroupState:          "TestShareState",
	kmsg.WriteShareGroupState:         "TestShareState",
	kmsg.DeleteShareGroupState:        "TestShareState",
	kmsg.ReadShareGroupStateSummary:   "TestShareState",
	kmsg.DescribeShareGroupOffsets:    "TestShareGroup TestShareGroupKill",
	kmsg.AlterShareGroupOffsets:       "TestShareGroup",
	kmsg.DeleteShareGroupOffsets:      "TestShareGroup",
	kmsg.StreamsGroupHeartbeat:        "TestStreamsGroup",
	kmsg.StreamsGroupDescribe:         "TestStreamsGroup",

	kmsg.StreamsGroupTopologyDescriptionUpdate: "TestStreamsGroup",

	kmsg.UnregisterController:      "TestVoters",
	kmsg.AddRaftVoter:              "TestVoters",
	kmsg.AddPartitionsToTxn:        "TestTransactions TestTransactionsHistory",
	kmsg.AddOffsetsToTxn:           "TestTransactionalCopy",
	kmsg.EndTxn:                    "TestTransactions TestTransactionsHistory",
	kmsg.WriteTxnMarkers:           "TestTransactionTools",
	kmsg.TxnOffsetCommit:           "TestTransactionalCopy TestTransactionsHistory",
	kmsg.DescribeTransactions:      "TestTransactionTools",
	kmsg.ListTransactions:          "TestTransactionTools",
	kmsg.GetTelemetrySubscriptions: "TestClientTelemetry",
	kmsg.PushTelemetry:             "TestClientTelemetry",
	kmsg.DescribeClientQuotas:      "TestJavaAccessTools",
	kmsg.AlterClientQuotas:         "TestJavaAccessTools",
	kmsg.CreateDelegationToken:     "TestDelegationTokens",
	kmsg.RenewDelegationToken:      "TestDelegationTokens",
	kmsg.ExpireDelegationToken:     "TestDelegationTokens",
	kmsg.DescribeDelegationToken:   "TestDelegationTokens",
	kmsg.RemoveRaftVoter:           "TestVoters",
}

// TestAPITable checks that the manual's table of APIs matches the registry, and that the tests named for each
// API exist. -update writes the table.
func TestAPITable(t *testing.T) {
	suite.Require(t, suite.Quick)
	t.Parallel()
	tests := testNames(t)
	recorded := map[int16]int{}
	for _, x := range exchanges(t) {
		recorded[x.Key]++
	}
	var table strings.Builder
	table.WriteString("| Key | API | Versions |\n|---|---|---|\n")
	for _, key := range api.Keys() {
		row, _ := api.Find(key, 0)
		names := strings.Fields(heldBy[row.Key])
		if len(names) == 0 {
			t.Errorf("no test is said to hold %s", row.Key.Name())
		}
		for _, n := range names {
			if !tests[n] {
				t.Errorf("%s is said to be held by %s, which is not there", row.Key.Name(), n)
			}
		}
		if recorded[key] == 0 {
			t.Errorf("no response of Apache Kafka to %s is recorded", row.Key.Name())
		}
		fmt.Fprintf(&table, "| %d | %s | %d-%d |\n", key, row.Key.Name(), row.Min, row.Max)
	}
	const begin, end = "<!-- the APIs: written by go test -tags e2e ./cmd/internal/e2e/wire -run TestAPITable -update -->\n", "<!-- end of the APIs -->\n"
	name := e2e.ManualPage("reference/apis.md")
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, ok := strings.Cut(string(b), begin)
	was, after, ok2 := strings.Cut(rest, end)
	if !ok || !ok2 {
		t.Fatalf("apis.md has no %q … %q", begin, end)
	}
	if was == table.String() {
		return
	}
	if !*update {
		t.Fatalf("the table in apis.md is not what is served; write it with go test -tags e2e ./cmd/internal/e2e/wire -run TestAPITable -update")
	}
	if err := os.WriteFile(name, []byte(before+begin+table.String()+end+after), 0o644); err != nil {
		t.Fatal(err)
	}
}

// testNames are the tests of all packages below cmd/internal/e2e.
func testNames(t *testing.T) map[string]bool {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(e2e.Root(), "cmd", "internal", "e2e", "*", "*_test.go"))
	if err != nil {
		t.Fatal(err)
	}
	names := map[string]bool{}
	for _, name := range files {
		f, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range f.Decls {
			if fn, ok := d.(*ast.FuncDecl); ok && fn.Recv == nil && strings.HasPrefix(fn.Name.Name, "Test") {
				names[fn.Name.Name] = true
			}
		}
	}
	return names
}
