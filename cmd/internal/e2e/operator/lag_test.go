//go:build e2e

package operator

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"chronik/actors/actortest/pki"
	"chronik/actors/actortest/suite"
	"chronik/actors/api/admincall"
	"chronik/actors/node/health/remedy"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/extension"
)

// lagCases each bring a group into a state, and return the check. All run at once, since lag is measured only every 15 seconds.
var lagCases = []struct {
	name, options string
	start         func(lagCase, *e2e.Node) (check func())
}{
	{"trimmed", "--partitions 1", func(c lagCase, _ *e2e.Node) func() {
		c.write(0, 100, 0)
		c.consume(c.member(), 10)
		c.Run("topic trim trimmed --all --yes")
		return func() { c.says("deleted", "deleted 90 offsets of trimmed-0") }
	}},
	{"markers", "--partitions 1", func(c lagCase, _ *e2e.Node) func() {
		cl := c.Client(kgo.TransactionalID("done"))
		c.Must(cl.BeginTransaction())
		c.Must(cl.ProduceSync(e2e.Within(c.T), &kgo.Record{Topic: c.name}).FirstErr())
		c.Must(cl.EndTransaction(e2e.Within(c.T), kgo.TryCommit))
		c.consume(c.member(kgo.FetchIsolationLevel(kgo.ReadCommitted())), 1)
		c.says("caught_up")
		c.expire()
		return func() { c.says("caught_up") }
	}},
	{"grown", "--partitions 2", func(c lagCase, n *e2e.Node) func() {
		c.write(0, 500, 0)
		cl := c.member(kgo.MetadataMinAge(time.Hour), kgo.MetadataMaxAge(time.Hour))
		c.consume(cl, 500)
		_, err := kadm.NewClient(c.producer).CreatePartitions(e2e.Within(c.T), 2, c.name)
		c.Must(err)
		c.Pipe(strings.Repeat("x\n", 500), "topic produce grown --partition 3")
		return func() {
			why := c.says("unassigned", "no member is assigned to grown-3 (500 unread records)")
			if d := e2e.Decoded[admin.GroupDescription](c.CommandLine, "group describe grown"); why.Uncommitted != 500 ||
				len(d.Offsets) != 2 || len(why.Unassigned) != 2 {
				c.Errorf("%+v, and %+v", d.Offsets, why)
			}
			c.alarms(n, "unassigned_partitions", 1, "no consumer in 1 partition of topic grown")
			if out := c.Run("group list"); !strings.Contains(out, "500 without an offset") {
				c.Error(out)
			}
			cl.Close()
			c.follow(why)
			c.consume(c.member(kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd())), 500)
		}
	}},
	{"overtaken", "--partitions 1", func(c lagCase, _ *e2e.Node) func() {
		c.write(0, 100, 0)
		c.commit(10)
		c.Run("topic trim overtaken --before-offset 40 --yes")
		return func() {
			c.follow(c.says("no_members", "before you start its consumers", "deleted 30 offsets"))
			c.consume(c.member(kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd())), 60)
		}
	}},
	{"busy", "--partitions 1", func(c lagCase, _ *e2e.Node) func() {
		quiet := newLagCase(c.CommandLine, "quiet", "--partitions 1")
		c.write(0, 1, 0)
		cl := c.member(kgo.ConsumeTopics(c.name, quiet.name))
		c.consume(cl, 1)
		cl.Close()
		quiet.write(0, 50, 0)
		return func() { c.says("no_members", "has 50 unread records", "--topic quiet:0 --to-start") }
	}},
	{"delayed", "--partitions 1", func(c lagCase, _ *e2e.Node) func() {
		c.Run("topic alter delayed --config delivery.delay.ms=1h --yes")
		c.write(0, 5, 0)
		c.commit(5)
		return func() {
			c.says("caught_up")
			for line := range strings.Lines(c.Run("group list")) {
				if strings.HasPrefix(line, c.name) && strings.Contains(line, "beyond") {
					c.Error(line)
				}
			}
			c.commit(6)
			c.says("beyond_end", "(6, but the end is 5)")
			c.commit(5)
		}
	}},
	{"orphaned", "--partitions 1", func(c lagCase, _ *e2e.Node) func() {
		c.write(0, 1, 0)
		cl := c.member(kgo.ServerSideBalancer(), kgo.Balancers(kgo.StickyBalancer()), kgo.BlockRebalanceOnPoll())
		c.Cleanup(cl.AllowRebalance)
		c.consume(cl, 1)
		c.Warns("restart its consumers before you write", "topic delete orphaned --yes")
		if out := c.Run("group why orphaned"); strings.Contains(out, "have leaders") {
			c.Error(out)
		}
		return func() {}
	}},
	{"hung", "--partitions 1 --config retention.ms=1h", func(c lagCase, n *e2e.Node) func() {
		c.write(0, 1010, 50*time.Minute)
		cl := c.member(kgo.FetchMaxPartitionBytes(1), kgo.FetchMaxBytes(1))
		c.consume(cl, 10)
		return func() {
			c.says("not_fetching", `client "hung" on 127.0.0.1 sends heartbeats, but has not fetched`, "will soon delete up to 1000 unread records")
			c.alarms(n, "expiring_records", 1000, "will soon delete up to 1000 unread records of topic hung")
			c.expire()
			c.alarms(n, "expired_records", 1000, "records of topic hung expired")
			cl.Close()
			c.write(0, 1, 0)
			c.consume(c.member(), 1)
			c.says("expired", "1000 records of hung expired")
		}
	}},
	// The check of "abandoned" follows that of "hung", which takes several measurements.
	{"abandoned", "--partitions 1", func(c lagCase, n *e2e.Node) func() {
		c.write(0, 30, time.Minute)
		cl := c.member()
		c.consume(cl, 10)
		cl.Close()
		c.says("no_members", "has 20 unread records", "start its consumers")
		c.expire()
		c.Warns("at offset 0", "topic add-partitions abandoned 1") // it rewrites the group's offsets
		return func() {
			e2e.AwaitSeries(c, n, `chronik_group_topic_behind_log_start_records\{group="abandoned",topic="abandoned"\} 20$`)
			c.says("expired", "20 records of abandoned expired")
			c.isQuiet(n, c.name)
			c.Prints("acknowledged up to 20 expired records of topic abandoned\n"+alertsOff, "group acknowledge abandoned")
			c.says("caught_up")
		}
	}},
	{"ahead", "--partitions 1", func(c lagCase, n *e2e.Node) func() {
		c.write(0, 5, 0)
		c.commit(1)
		c.commit(99)
		return func() {
			why := c.says("beyond_end", "beyond the end of ahead-0 (99, but the end is 5)", "--topic ahead:0 ")
			c.alarms(n, "beyond_end_partitions", 1, "offset beyond the end in 1 partition of topic ahead")
			if !why.Findings[0].Remedies[0].Is(remedy.ResetGroup) {
				c.Errorf("%+v", why)
			}
			if out := c.Run("group list"); !strings.Contains(out, "an offset beyond the end") {
				c.Error(out)
			}
			c.Run(strings.Join(remedy.ResetGroup.With(c.name, c.name, "0", "1h").Command, " ") + " --yes")
			c.says("no_members", "5 unread records")
		}
	}},
	{"blocked", "--partitions 1", func(c lagCase, _ *e2e.Node) func() {
		c.write(0, 3, 0)
		writer := c.Client(kgo.TransactionalID("checkout"), kgo.TransactionTimeout(15*time.Minute))
		c.Must(writer.BeginTransaction())
		c.Must(writer.ProduceSync(e2e.Within(c.T), &kgo.Record{Topic: c.name}).FirstErr())
		c.consume(c.member(kgo.FetchIsolationLevel(kgo.ReadCommitted())), 3)
		return func() {
			c.says("open_transaction", `transaction "checkout" has been open for`, "blocked-0 at offset 3", "transaction abort checkout")
		}
	}},
	{"poisoned", "--partitions 1", func(c lagCase, _ *e2e.Node) func() {
		c.write(0, 9, 0)
		c.commit(7)
		c.each(func(ctx context.Context) {
			cl := e2e.Client(c, c.Addrs, kgo.ConsumerGroup(c.name), kgo.ConsumeTopics(c.name), kgo.DisableAutoCommit())
			cl.PollFetches(ctx)
			cl.Close()
		})
		return func() {
			const show = "topic consume poisoned --partition 0 --offset 7 --max 1"
			c.says("restarting", "without passing offset 7 of poisoned-0", show)
			c.Prints("a value\n", show)
		}
	}},
	{"throttled", "--partitions 1", func(c lagCase, _ *e2e.Node) func() {
		c.Run("quota set --client-id throttled consumer_byte_rate=200")
		c.write(0, 20_000, 0)
		cl := c.member()
		c.each(func(ctx context.Context) { _ = cl.CommitRecords(ctx, cl.PollFetches(ctx).Records()...) })
		return func() { c.says("quota", `a quota throttles client "throttled"`) }
	}},
	{"slow", "--partitions 1", func(c lagCase, _ *e2e.Node) func() {
		c.race([]int{50}, 1, kgo.ServerSideBalancer(), kgo.Balancers(kgo.StickyBalancer()))
		return func() {
			c.says("slow", "records/s of slow, and producers write", "retention.ms deletes unread records in about")
		}
	}},
	{"gaining", "--partitions 1", func(c lagCase, _ *e2e.Node) func() {
		c.write(0, 10_000, 0)
		c.race([]int{1}, 1)
		return func() { c.says("catching_up", "it catches up in about") }
	}},
	{"hot", "--partitions 2", func(c lagCase, _ *e2e.Node) func() {
		c.race([]int{50, 1}, 2)
		return func() { c.says("hot_partition", "hot-0 is hot") }
	}},
	{"crowded", "--partitions 1", func(c lagCase, _ *e2e.Node) func() {
		c.race([]int{50}, 2)
		return func() { c.says("idle_members", "1 of 2 have none") }
	}},
	{"shuffling", "--partitions 1", func(c lagCase, _ *e2e.Node) func() {
		c.write(0, 9, 0)
		first := c.member(kgo.BlockRebalanceOnPoll(), kgo.RebalanceTimeout(time.Hour), kgo.Balancers(kgo.RangeBalancer()))
		c.consume(first, 1)
		c.member(kgo.Balancers(kgo.RangeBalancer()))
		c.Cleanup(first.AllowRebalance)
		return func() { c.says("rebalancing", "waiting for") }
	}},
	{"failing", "--partitions 1", func(c lagCase, n *e2e.Node) func() {
		c.Run("group config set failing share.auto.offset.reset=earliest")
		c.write(0, 3, 0)
		cl := c.Client(kgo.ShareGroup(c.name), kgo.ConsumeTopics(c.name))
		c.each(func(ctx context.Context) {
			cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) { r.Ack(kgo.AckRelease) })
		})
		return func() {
			why := c.says("discarded", "discarded up to 3 records of failing")
			c.alarms(n, "discarded_records", 3, "discarded at the delivery limit")
			if !why.Findings[0].Remedies[0].Is(remedy.SetUpRetries) || !strings.Contains(c.Run("group list"), "up to 3 discarded") {
				c.Errorf("%+v", why)
			}
			for _, r := range why.Findings[0].Remedies {
				c.Run(strings.Join(r.Command, " "))
			}
			c.says("caught_up")
		}
	}},
	{"shared", "--partitions 1", func(c lagCase, n *e2e.Node) func() {
		c.Run("group config set shared share.auto.offset.reset=earliest")
		accept := func() {
			cl := c.Client(kgo.ShareGroup(c.name), kgo.ConsumeTopics(c.name))
			c.write(0, 1, 0)
			for _, r := range cl.PollFetches(e2e.Within(c.T)).Records() {
				r.Ack(kgo.AckAccept)
			}
			c.Must(cl.FlushAcks(e2e.Within(c.T)))
			cl.Close()
		}
		accept()
		c.write(0, 40, time.Minute)
		return func() {
			c.says("no_members", "40 unread records")
			c.expire()
			accept()
			c.says("expired", "40 records of shared expired")
			c.alarms(n, "expired_records", 40, "records of topic shared expired")
			c.Run("group delete shared --yes")
			c.commit(41)
			e2e.Eventually(c, time.Minute, "a new group without the count", func() error {
				if why := e2e.Decoded[admin.GroupDescription](c.CommandLine, "group describe shared").Why; why.Expired != 0 {
					return fmt.Errorf("%+v", why)
				}
				return nil
			})
		}
	}},
}

func TestLagCauses(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	n := e2e.StartStandalone(t, lagFlags...)
	c := e2e.CommandLine{T: t, Addrs: []string{n.Addr}}
	var checks []func()
	for _, x := range lagCases {
		checks = append(checks, x.start(newLagCase(c, x.name, x.options), n))
	}
	for _, check := range checks {
		check()
	}
	for _, group := range []string{"trimmed", "markers"} {
		lagCase{CommandLine: c}.isQuiet(n, group)
	}
}

// TestExpiredCountOutlivesItsCoordinator also reads the retention of partitions on other nodes.
func TestExpiredCountOutlivesItsCoordinator(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	cluster := e2e.StartCluster(t, 3, lagFlags...)
	cli := e2e.CommandLine{T: t, Addrs: cluster.Addrs()}
	coordinator := func() *e2e.Node {
		id := e2e.Coordinator(t, cli.Client(), "g").NodeID
		return cluster.Nodes[slices.IndexFunc(cluster.Nodes, func(n *e2e.Node) bool { return int32(n.ID) == id })]
	}
	first := coordinator()
	_, err := kadm.NewClient(cli.Client()).CreateTopics(e2e.Within(t), 3, 1, nil, "g")
	cli.Must(err)
	c := newLagCase(cli, "g", "--if-not-exists")
	for p := range int32(3) {
		c.write(p, 1, time.Minute)
	}
	cl := c.member()
	c.consume(cl, 3)
	for p := range int32(3) {
		c.write(p, 10, time.Minute)
	}
	c.Warns("shorter retention", "topic alter g --config retention.ms=1s --yes")
	c.alarms(first, "expired_records", 30, "records of topic g expired")
	cl.Close()
	c.Run("group reset g --to-start --yes")

	first.Kill()
	var second *e2e.Node
	e2e.Eventually(t, time.Minute, "another coordinator", func() error {
		if second = coordinator(); second == first {
			return fmt.Errorf("still node %d", first.ID)
		}
		return nil
	})
	first.Restart(t)
	c.says("expired", "30 records of g expired")
	c.alarms(coordinator(), "expired_records", 30, "records of topic g expired")
	c.Prints("acknowledged up to 30 expired records of topic g\n"+alertsOff, strings.Join(remedy.AcknowledgeExpired.With("g").Command, " "))
	c.says("caught_up")
	e2e.Eventually(t, time.Minute, "the end of the condition", func() error {
		if out := c.Try("", "cluster doctor -o json").Stdout; strings.Contains(out, "expired unread") {
			return fmt.Errorf("%s", out)
		}
		return nil
	})
}

func TestLaterLossCannotBeAcknowledged(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	n := e2e.StartStandalone(t, lagFlags...)
	c := newLagCase(e2e.CommandLine{T: t, Addrs: []string{n.Addr}}, "g", "--partitions 1")
	c.write(0, 30, time.Minute)
	c.commit(10)
	_, err := extension.Do(e2e.Within(t), c.producer, admincall.AcknowledgeExpired,
		admincall.AcknowledgeRequest{Group: "g", Topics: map[string]map[int32]int64{"g": {0: math.MaxInt64}}})
	c.Must(err)
	c.expire()
	c.says("expired", "20 records of g expired")
}

// TestLagAsMember shows a team's member the cause and the history of her group's lag, and nothing of a topic that she may not describe.
func TestLagAsMember(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	n := e2e.StartStandalone(t, append(slices.Clone(lagFlags), "--initial-users-file",
		pki.File(t, []byte("admin=admin-password\nrita=rita-password\n")),
		"--config", pki.File(t, []byte("listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT\n"+
			"sasl.enabled.mechanisms=SCRAM-SHA-512\nsuper.users=User:admin\n"+
			"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n")))...)
	c := e2e.CommandLine{T: t, Addrs: []string{n.Addr}}
	login := func(user string) string {
		return " --command-config " + pki.File(t, fmt.Appendf(nil, "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\n"+
			"sasl.username=%s\nsasl.password=%[1]s-password\n", user))
	}
	root, rita := login("admin"), login("rita")
	c.Pipe("user_groups: [{name: devs, members: [rita]}]\nteams: [{prefix: pay., user_group: devs, role: reader}]\n...\n", "apply -f - --yes"+root)
	for _, line := range []string{"topic create pay.orders secret --partitions 1", "topic produce pay.orders", "topic produce secret",
		"group reset pay.mixed --topic pay.orders,secret --to-start --yes"} {
		c.Pipe("a\nb\nc\n", line+root)
	}
	hung := lagCase{c, "pay.orders", nil}
	hung.consume(hung.member(kgo.SASL(scram.Auth{User: "rita", Pass: "rita-password"}.AsSha512Mechanism())), 1)
	both := lagCase{c, "pay.both", nil}.member(kgo.ConsumeTopics("pay.orders", "secret"),
		kgo.SASL(scram.Auth{User: "admin", Pass: "admin-password"}.AsSha512Mechanism()))
	both.PollRecords(e2e.Within(t), 1)
	c.Run("group why pay.both" + rita)
	if out := c.Run("acl why" + root); strings.Contains(out, "secret") {
		t.Errorf("a subscribed topic was denied:\n%s", out)
	}
	c.Warns("shorter retention", "topic alter secret --config retention.ms=1 --yes"+root)
	e2e.Eventually(t, 3*time.Minute, "the cause and the history", func() error {
		if out := c.Run("group why pay.orders" + rita); !strings.Contains(out, "has not fetched") || !strings.Contains(out, "earlier lag: 2 at") {
			return fmt.Errorf("%s", out)
		}
		return nil
	})
	if out := c.Run("group why pay.mixed" + root); !strings.Contains(out, "3 records of secret expired") || !strings.Contains(out, "earlier lag") {
		t.Error(out)
	}
	if out := c.Run("group why pay.mixed -o yaml" + rita); strings.Contains(out, "secret") || !strings.Contains(out, "lag_history: []") {
		t.Error(out)
	}

	b := openBrowser(t)
	b.do(chromedp.Navigate("http://" + n.MetricsAddr() + "/"))
	b.logIn("rita")
	b.sees("pay.orders")
	b.open("/group?id=pay.orders")
	b.sees("sends heartbeats, but has not fetched", "topic consume pay.orders --partition 0 --offset 1 --max 1")
	b.lacks("Not shown")
	b.fits("group-why")
}
