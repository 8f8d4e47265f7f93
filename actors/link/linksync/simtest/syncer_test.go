//go:build e2e

package simtest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest"
	"chronik/actors/actortest/suite"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
)

func TestOffsetsFollowThePrimary(t *testing.T) {
	a, b := newClusters(t)
	a.commit("g", 10)
	a.commit("moved", 20)
	a.commit("ahead", 500)
	b.linkTo(a)
	b.expectOffset("g", `10,"LeaderEpoch":1,"Metadata":"m"`)
	b.expectOffset("ahead", `100,"LeaderEpoch":-1`)

	b.commit("moved", 30)
	b.restart()
	a.commit("moved", 21)
	b.eventually(`keep their own offsets: "moved"`, b.status)
	a.commit("g", 11)
	call(b, admincall.LinkPromote, admincall.LinkPromoteRequest{Name: "l", Switchover: true, Reverse: &cluster.LinkSource{Servers: b.Servers()}})
	b.eventually("promoted", b.state)
	b.expectOffset("g", "11")
	b.expectOffset("moved", "30")

	b.commit("g", 12)
	a.expectOffset("g", "12")
	a.expectOffset("moved", "30")
}

func TestUnstableOffsetDelaysPromotion(t *testing.T) {
	a, b := newClusters(t)
	a.commit("g", 10)
	b.linkTo(a)
	b.expectOffset("g", "10")
	a.must(kmsg.FindCoordinator, 3, `{"CoordinatorKey":"x","CoordinatorType":1}`)
	_, rest, _ := strings.Cut(a.must(kmsg.InitProducerID, 2, `{"TransactionalID":"x","TransactionTimeoutMillis":600000}`), `"ProducerID"`)
	ids, _, _ := strings.Cut(rest, `,"ProducerEpoch"`)
	txn := `"TransactionalID":"x","Group":"g","ProducerID"` + ids
	a.must(kmsg.AddOffsetsToTxn, 3, `{%s}`, txn)
	a.must(kmsg.TxnOffsetCommit, 3, `{%s,"Topics":[{"Topic":"t","Partitions":[{"Offset":40}]}]}`, txn)
	call(b, admincall.LinkPromote, admincall.LinkPromoteRequest{Name: "l"})
	b.eventually("in an open transaction", b.status)
	a.must(kmsg.EndTxn, 3, `{%s,"Commit":true}`, txn)
	b.expectOffset("g", "40")
}

func TestOffsetsOfARecreatedTopicAreNotCopied(t *testing.T) {
	a, b := newClusters(t)
	a.commit("g", 10)
	b.linkTo(a)
	b.expectOffset("g", "10")
	a.must(kmsg.DeleteTopics, 5, `{"TimeoutMillis":5000,"TopicNames":["t"]}`)
	a.must(kmsg.CreateTopics, 5, `{"TimeoutMillis":5000,"Topics":[{"Topic":"t","NumPartitions":1,"ReplicationFactor":3}]}`)
	a.commit("g", 0)
	b.RunFor(10 * time.Second)
	b.expectOffset("g", "10")
}

func TestShareGroupStartOffsets(t *testing.T) {
	a, b := newClusters(t)
	b.linkTo(a)
	move := func(offset int) {
		a.must(kmsg.AlterShareGroupOffsets, 0, `{"GroupID":"s","Topics":[{"Topic":"t","Partitions":[{"StartOffset":%d}]}]}`, offset)
	}
	start := func() string { return b.must(kmsg.DescribeShareGroupOffsets, 0, `{"Groups":[{"GroupID":"s"}]}`) }
	for _, offset := range []int{5, 9, 7} {
		move(offset)
		b.eventually(fmt.Sprintf(`"StartOffset":%d,`, offset), start)
	}
	b.must(kmsg.ShareGroupHeartbeat, 1, `{"GroupID":"s","MemberID":"m","SubscribedTopicNames":["t"]}`)
	b.must(kmsg.ShareGroupHeartbeat, 1, `{"GroupID":"s","MemberID":"m","MemberEpoch":-1}`)
	move(2)
	b.eventually(`keep their own offsets: "s"`, b.status)
	b.eventually(`"StartOffset":7,`, start)
}

func TestRemovalsFollowAfterARestart(t *testing.T) {
	const rule = `{"%s":[{"ResourceType":"TOPIC","ResourceName":"t","ResourcePatternType":"LITERAL","Principal":"User:%s",
		"Host":"*","Operation":"READ","PermissionType":"ALLOW"}]}`
	const quota = `{"Entries":[{"Entity":[{"Type":"user","Name":"ann"}],"Ops":[{"Key":"producer_byte_rate","Value":5,"Remove":%v}]}]}`
	a, b := newClusters(t)
	b.must(kmsg.CreateACLs, 2, rule, "Creations", "own")
	a.must(kmsg.CreateACLs, 2, rule, "Creations", "ann")
	a.must(kmsg.AlterClientQuotas, 1, quota, false)
	a.must(kmsg.AlterUserSCRAMCredentials, 0,
		`{"Upsertions":[{"Name":"ann","Mechanism":1,"Iterations":4096,"Salt":"c2FsdA==","SaltedPassword":"%s="}]}`, strings.Repeat("A", 43))
	b.linkTo(a)
	counts := func() string {
		im := b.image()
		return fmt.Sprintf("%d ACLs, %d users, %d quotas, %d copied", len(im.Rules().ACLs.All()), len(im.Users.All()),
			len(im.Rules().Quotas), len(im.Links["l"].Copied))
	}
	b.RunFor(time.Second)
	b.eventually("2 ACLs, 1 users, 1 quotas, 3 copied", counts)
	if fmt.Sprint(a.image().Users.Find("ann", 1).Credential) != fmt.Sprint(b.image().Users.Find("ann", 1).Credential) {
		t.Error("the credentials differ")
	}

	a.Separate(b.Cluster)
	b.restart()
	a.must(kmsg.DeleteACLs, 2, rule, "Filters", "ann")
	a.must(kmsg.AlterClientQuotas, 1, quota, true)
	a.must(kmsg.AlterUserSCRAMCredentials, 0, `{"Deletions":[{"Name":"ann","Mechanism":1}]}`)
	b.RunFor(20 * time.Second)
	b.eventually("2 ACLs, 1 users, 1 quotas, 3 copied", counts)
	a.Net.Heal()
	b.eventually("1 ACLs, 0 users, 0 quotas, 0 copied", counts)
}

func TestSchemasKeepTheirIDs(t *testing.T) {
	a, b := newClusters(t)
	b.register("own", "boolean")
	a.register("clash", "string")
	a.register("t-value", "int")
	a.register(":.other:x", "int")
	b.linkTo(a)
	b.expectSchema("/subjects/t-value/versions/1", `"id":2,`)
	b.eventually("id 1 names another schema", b.status)
	b.expectSchema("/schemas/ids/1", "boolean")

	a.register("t-value", "long")
	a.register(":.other:x", "long")
	a.registry("DELETE", "/subjects/t-value/versions/1", "")
	b.expectSchema("/subjects/t-value/versions", "[2]")
	b.expectSchema("/subjects/:.other:x/versions", "[1,2]")
	a.registry("PUT", "/config/t-value", `{"compatibility":"NONE"}`)
	b.expectSchema("/config/t-value", "NONE")

	b.registry("PUT", "/mode/t-value?force=true", `{"mode":"IMPORT"}`) // as a crash leaves it
	a.Separate(b.Cluster)
	b.restart()
	call(b, admincall.LinkPromote, admincall.LinkPromoteRequest{Name: "l", Force: true})
	b.eventually("promoted", b.state)
	if got := b.register("t-value", "double"); !strings.Contains(got, `"id":100004`) {
		t.Error("after the failover:", got)
	}
	b.expectSchema("/contexts/.other/schemas/next-id", "100003")
}

// A dedicated controller runs the link. There is more than a chunk of groups and a page of schemas.
func TestFinalPassIsShortAtADistance(t *testing.T) {
	suite.Require(t, suite.Integration)
	const items = 230
	source := actortest.NewCluster(1, 3)
	target := source.NewNeighbor(5)
	target.Dedicate(3)
	a, b := startClusters(t, source, target)
	b.eventually("2 brokers", func() string { return fmt.Sprint(b.image().Brokers(), " brokers") })
	source.SetDistance(target, 40*time.Millisecond)
	for i := range items {
		a.commit(fmt.Sprint("g", i), i%100)
		a.register(fmt.Sprintf("s%03d", i), "int")
	}
	b.linkTo(a)
	b.RunFor(30 * time.Second)
	b.eventually(fmt.Sprint("schemas Count:", items), b.status)

	call(b, admincall.LinkPromote, admincall.LinkPromoteRequest{Name: "l", QuietMs: 500})
	if !b.RunUntil(time.Minute, func() bool { return b.state() == "draining" }) {
		t.Fatal(b.status())
	}
	began := b.Now
	a.commit("late", 7)
	a.register("t-value", "long")
	b.eventually("promoted", b.state)
	if pause := b.Now - began; pause > 2*time.Second {
		t.Errorf("the drain took %v", pause)
	}
	b.expectOffset("late", "7")
	b.expectSchema("/subjects/t-value/versions/1", `"id":2,`)
	for i := range items {
		b.expectOffset(fmt.Sprint("g", i), fmt.Sprint(i%100))
	}
}

func TestGroupConfigsFollow(t *testing.T) {
	const set, remove, level, reset = 0, 1, "share.isolation.level", "share.auto.offset.reset"
	alter := func(s side, op int, key, value string) {
		s.must(kmsg.IncrementalAlterConfigs, 1, `{"Resources":[{"ResourceType":"GROUP_CONFIG","ResourceName":"s",
			"Configs":[{"Name":%q,"Op":%q,"Value":%q}]}]}`, key, kmsg.IncrementalAlterConfigOp(op), value)
	}
	a, b := newClusters(t)
	configs := func() string { return fmt.Sprint(b.image().GroupConfigs["s"]) }
	alter(a, set, level, "read_committed")
	alter(a, set, reset, "earliest")
	b.linkTo(a)
	b.eventually("["+reset+":earliest "+level+":read_committed]", configs)
	alter(b, set, reset, "latest")
	alter(a, remove, level, "")
	b.eventually("set differently here", b.status)
	b.eventually("["+reset+":latest]", configs)
}

func TestOffsetsOfADivergedLogAreReplaced(t *testing.T) {
	a, b := newClusters(t)
	setStart := func(s side, offset int) {
		s.must(kmsg.AlterShareGroupOffsets, 0, `{"GroupID":"s","Topics":[{"Topic":"t","Partitions":[{"StartOffset":%d}]}]}`, offset)
	}
	start := func() string { return a.must(kmsg.DescribeShareGroupOffsets, 0, `{"Groups":[{"GroupID":"s"}]}`) }
	a.commit("g", 100)
	b.linkTo(a)
	b.expectOffset("g", "100")
	a.Separate(b.Cluster)
	a.produce()
	setStart(a, 200)
	call(b, admincall.LinkPromote, admincall.LinkPromoteRequest{Name: "l", Force: true})
	b.eventually("promoted", b.state)
	b.produce()
	setStart(b, 110)
	a.Net.Heal()
	a.linkTo(b)
	a.eventually(`"StartOffset":110,`, start)
	a.must(kmsg.DeleteTopics, 5, `{"TimeoutMillis":5000,"TopicNames":["t.diverged-1"]}`)

	a.commit("g", 200) // as a coordinator that missed the rename has them
	setStart(a, 200)
	b.commit("g", 120)
	setStart(b, 120)
	a.expectOffset("g", "120")
	a.eventually(`"StartOffset":120,`, start)

	b.produce()
	a.commit("g", 250) // beyond the diverged log, so the group has read the mirror
	setStart(a, 250)
	b.commit("g", 130)
	setStart(b, 130)
	a.RunFor(2 * time.Minute)
	a.expectOffset("g", "250")
	a.eventually(`"StartOffset":250,`, start)
}

func TestUnreadableGroupDoesNotStopOthers(t *testing.T) {
	a, b := newClustersWithoutSuperUser(t)
	configure := func(group string) {
		a.must(kmsg.IncrementalAlterConfigs, 1, `{"Resources":[{"ResourceType":"GROUP_CONFIG","ResourceName":%q,
			"Configs":[{"Name":"share.isolation.level","Op":"SET","Value":"read_committed"}]}]}`, group)
	}
	configs := func() string { return fmt.Sprint(b.image().GroupConfigs) }
	configure("closed")
	b.linkTo(a)
	b.eventually("closed:", configs)
	a.allow("GROUP", "closed", "ANONYMOUS", "DESCRIBE")
	b.eventually(`lacks DescribeConfigs: "closed"`, b.status)
	configure("open")
	b.eventually("closed:map[share.isolation.level:read_committed] open:", configs)
}
