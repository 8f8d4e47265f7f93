//go:build e2e

package operator

import (
	"cmp"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"chronik/actors/actortest/pki"
	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// hostileHTML would throw if it became markup. hostileShown is how pages show it.
const (
	hostileMarkup = `"'><img src=x onerror=null.x>/../&#?%2F`
	hostileHTML   = hostileMarkup + "\u202e"
	hostileShown  = hostileMarkup + `\u202e`
)

// TestConsole uses every page and action in a browser: as an administrator, as a restricted user, and without a node.
func TestConsole(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	b := openBrowser(t)
	ca := pki.NewCA(t)
	c := e2e.StartCluster(t, 3, "--initial-users-file", pki.File(t, []byte("admin=admin-password\napp=app-password\n")),
		"--config", pki.File(t, []byte("listener.security.protocol.map=PLAINTEXT:SASL_SSL\n"+
			"sasl.enabled.mechanisms=SCRAM-SHA-512\nsuper.users=User:admin\noffsets.topic.num.partitions=1\n"+
			"group.initial.rebalance.delay.ms=0\n"+
			"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n"+
			"ssl.keystore.location="+pki.File(t, ca.Issue("node").PEM())+"\n")))
	connect := func(opts ...kgo.Opt) *kgo.Client {
		cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(c.Addrs()...), kgo.DialTLSConfig(ca.Config(nil)),
			kgo.SASL(scram.Auth{User: "admin", Pass: "admin-password"}.AsSha512Mechanism()))...)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(cl.Close)
		return cl
	}
	adm := kadm.NewClient(connect())
	e2e.Eventually(t, time.Minute, "a topic on three nodes", func() error {
		_, err := adm.CreateTopic(t.Context(), 1, 3, nil, "secret")
		return err
	})
	_, err := adm.CreateACLs(t.Context(), kadm.NewACLs().Allow("User:app").Topics("orders", hostileHTML).
		ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead))
	if err == nil {
		_, err = adm.AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
			Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: new(hostileHTML)}},
			Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1e6}}}})
	}
	if err != nil {
		t.Fatal(err)
	}

	b.do(chromedp.Navigate("http://" + c.Nodes[0].MetricsAddr() + "/"))
	b.logIn(hostileHTML)
	b.sees("wrong user name or password")
	b.fits("login")
	b.logIn("admin")
	b.sees("All 3 nodes are up", "Throughput", "Doctor's findings", "The peer port needs no secret", "No backups")
	b.until(`top.querySelector('.chart .empty').hidden`)
	b.fits("overview")
	b.useTopics()
	b.useRecords()
	b.open("/inside?tab=latency")
	b.sees("Node 3")
	if err := connect().ProduceSync(t.Context(), &kgo.Record{Topic: "secret"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	b.sees("Log write", "Fsync", "Quorum")
	b.fits("latency")
	b.useGroups(connect(kgo.ClientID(hostileHTML), kgo.ConsumerGroup(hostileHTML), kgo.ConsumeTopics("orders")))

	b.click("Log out")
	b.logIn("app")
	b.click("Overview")
	b.sees("Overview for app", "Your topics", "orders", "0 B/s", hostileShown)
	b.click("Topics")
	b.lacks("Your topics")
	b.sees("orders", "0 B/s")
	b.lacks("not allowed")
	b.lacks("secret")
	b.click("orders")
	b.sees(hostileShown, "Retention –", "Delay –")
	b.lacks("Size –")
	b.lacks("Produce a record")
	b.open("/topic?name=secret")
	b.lacks("orders")
	b.sees("Not allowed")
	b.open("/access")
	b.sees("Not allowed")

	b.click("Log out")
	b.logIn("admin")
	b.sees("SCRAM-SHA-512")
	for tab, text := range map[string]string{"ACLs": hostileShown, "Quotas": "1,000,000", "Denials": "secret"} {
		b.click(tab)
		b.sees(text)
		b.fits(tab)
	}

	b.click("Overview")
	c.Nodes[2].Kill()
	b.sees("node 3 is down", "2 of 3", "Throughput")
	b.fits("node-down")
	b.watchReassignment(connect(kgo.ProducerBatchCompression(kgo.NoCompression())))
	b.open("/topic?name=orders&tab=partitions")
	b.sees("node 3: the node is down", "3 · out of sync")
	b.click("Records")
	b.sees(hostileShown)
	b.click("Delete topic")
	b.enter("confirm", hostileHTML)
	b.click("Delete")
	b.sees("That is not the topic's name")
	b.enter("confirm", "orders")
	b.click("Delete")
	b.sees("secret")
	b.lacks("orders")
	c.Nodes[0].Kill()
	b.sees("This node does not answer")
}

func (b *browser) logIn(user string) {
	b.t.Helper()
	b.enter("user", user, "password", user+"-password")
	b.click("Log in")
}

func (b *browser) useTopics() {
	b.click("Topics")
	b.click("Create topic")
	b.enter("name", hostileHTML)
	b.click("Create")
	b.sees("INVALID_TOPIC_EXCEPTION")
	b.enter("name", "orders", "partitions", "1", "replicas", "3", "configs", "retention.ms=86400000")
	b.fits("create-topic")
	b.click("Create")
	b.sees("No records here yet")
	b.click("Add partitions")
	b.click("Add")
	b.sees("orders has 2 partitions")
	b.click("Configs")
	b.click("Edit")
	b.enter("value", hostileHTML)
	b.click("Save")
	b.sees("INVALID_CONFIG")
	b.enter("value", "172800000")
	b.click("Save")
	b.sees("172800000", "cleanup.policy")
	b.fits("configs")
	b.click("Reset")
	b.click("Reset")
	b.lacks("172800000")
	b.click("Partitions")
	b.sees("End offset")
	b.fits("partitions")
	b.click("Inspect")
	b.sees("leader", "follower", "Commit index")
	b.fits("raft")
	b.click("Actors")
	b.sees("Busiest actors", "link to node ", "Peak since start")
	b.fits("actors")
	b.click("Reassignments")
	b.sees("No partition is being moved")
	b.click("Topics")
	b.sees("secret")
	b.fits("topics")
	b.enter("q", "ord")
	b.lacks("secret")
	b.click("orders")
}

func (b *browser) useRecords() {
	b.enter("from", "end")
	b.sees("Waiting for new records")
	for _, value := range []string{`{"id":12345678901234567890,"tags":[]}`, hostileHTML, "\x1b[2J"} {
		b.click("Produce a record")
		b.enter("key", hostileHTML, "value", value, "headers", "h="+hostileHTML, "partition", "0")
		b.click("Produce")
		b.lacks("Send a tombstone")
	}
	b.sees("3 records shown", "1b 5b 32 4a", hostileShown)
	b.fits("records")
	b.click("Pause")
	b.click("0")
	b.sees(`"id": 12345678901234567890,`, `"tags": []`, hostileShown, "Download value")
	b.fits("record")
	b.click("Close")
	b.enter("from", "start", "q", "tags")
	b.click("Show")
	b.sees("1 record shown, 3 searched")
	b.enter("q", "", "from", "time")
	b.click("Show")
	b.sees("3 records shown")
	b.enter("from", "offset", "offset", "1")
	b.click("Show")
	b.sees("2 records shown")
	b.do(chromedp.Reload())
	b.sees("2 records shown")
}

func (b *browser) useGroups(consumer *kgo.Client) {
	consumer.PollFetches(b.t.Context())
	if err := consumer.CommitUncommittedOffsets(b.t.Context()); err != nil {
		b.t.Fatal(err)
	}
	b.click("Clients")
	b.sees(hostileShown, "kgo ")
	b.fits("clients")
	b.click("Groups")
	b.sees("Stable")
	b.fits("groups")
	b.click(hostileShown)
	b.sees("orders 0, 1", "Rebalances", "1 member")
	b.fits("group")
	b.onFirstScreen(".card:not(.later) > .scroll tbody td:nth-child(5)")
	consumer.Close()
	b.click("Reset offsets")
	b.click("Show plan")
	b.sees("Apply this plan?")
	b.click("Apply")
	b.sees("Lag in records\n3")
	b.click("Delete group")
	b.click("Delete")
	b.sees("No groups yet")
}

// watchReassignment starts a move to node 3, which does not end because that node is down.
func (b *browser) watchReassignment(cl *kgo.Client) {
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "moving", NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1}}}}}
	var written sync.Once
	var move kadm.AlterPartitionAssignmentsReq
	move.Assign("moving", 0, []int32{3})
	e2e.Eventually(b.t, time.Minute, "a reassignment", func() error {
		_, _ = create.RequestWith(b.t.Context(), cl) // the move fails without the topic
		written.Do(func() { cl.Produce(b.t.Context(), &kgo.Record{Topic: "moving", Value: make([]byte, 5e5)}, nil) })
		results, err := kadm.NewClient(cl).AlterPartitionAssignments(b.t.Context(), move)
		return cmp.Or(err, results.Error())
	})
	b.open("/")
	b.sees("Last verified restore point", "Throughput", "data from node 3")
	b.until(`top.innerText.split('Not shown').length === 2`)
	b.open("/topic?name=moving&tab=problems")
	b.sees("Refused and expired records")
	b.open("/inside?tab=reassignments")
	b.sees("moving", "3 · joining", "1 · leaving", "– of 500 kB",
		"Not shown: data from node 3: the node is down.")
	b.fits("reassignments")
	b.click("Autopilot")
	b.sees("Pinned partitions", "voter", "balancing waits because node 3 is down")
	b.fits("autopilot")
	b.click("Tasks")
	b.sees("Time left", "unknown", "the node is down")
	b.fits("tasks")
}
