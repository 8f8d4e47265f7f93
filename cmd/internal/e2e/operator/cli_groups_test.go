//go:build e2e

package operator

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/internal/e2e"
)

func cliGroups(c e2e.CommandLine) {
	c.Run("topic create events")
	var in strings.Builder
	for i := range 5 { // five to one hours old
		fmt.Fprintf(&in, `{"value":"%d","timestamp":%d}`+"\n", i,
			time.Now().Add(time.Duration(i-5)*time.Hour).UnixMilli())
	}
	c.Pipe(in.String(), "topic produce events --json")
	c.Prints("0\n1\n", "topic consume events --group readers --from-beginning --max 2")
	g := e2e.Decoded[admin.GroupDescription](c, "group describe readers")
	if g.Type != "classic" || len(g.Members) != 0 || g.Lag != 3 || int(g.LagSeconds/3600) != 3 ||
		g.Offsets[0].Offset != 2 {
		c.Errorf("describe: %+v", g)
	}
	if out := c.Run("group why readers"); !strings.Contains(out, "why: the group has no members, and has 3 unread records") {
		c.Errorf("why: %s", out)
	}
	if all := e2e.Decoded[[]admin.GroupBacklog](c, "group list"); !slices.ContainsFunc(all, func(g admin.GroupBacklog) bool {
		return g.Name == "readers" && g.Lag == 3
	}) {
		c.Errorf("list: %+v", all)
	}
	c.Prints("2\n3\n4\n", "topic consume events --group readers --to-end")
	c.Prints("", "topic consume events --group readers --to-end")

	offset := func() int64 {
		return e2e.Decoded[admin.GroupDescription](c, "group describe readers").Offsets[0].Offset
	}
	if r := c.Try("", "group reset readers --to-start"); r.Code != 2 || !strings.Contains(r.Stdout, "NEW OFFSET") {
		c.Errorf("reset without --yes: %+v", r)
	}
	c.Run("group reset readers --to-start --dry-run")
	if offset() != 5 {
		c.Error("a plan changed the offset")
	}
	for to, want := range map[string]int64{"--to-start": 0, "--to-end": 5, "--to-offset 99": 5,
		"--to-offset 1 --topic events:0": 1, "--to-time 150min": 3} {
		c.Run("group reset readers --yes " + to)
		if offset() != want {
			c.Errorf("reset %s: offset %d, want %d", to, offset(), want)
		}
	}
	c.Run("group reset readers --to-start --yes")
	c.Warns("means minutes", "topic trim events --before 90m --yes")
	if g := e2e.Decoded[admin.GroupDescription](c, "group describe readers"); g.Lag != 1 || int(g.LagSeconds/3600) != 1 {
		c.Errorf("deleted records count as lag: %+v", g)
	}
	c.Prints("4\n", "topic consume events --group readers --to-end")
	c.Fails(1, "it is internal", "topic delete __consumer_offsets --yes")
	c.Fails(2, "add --yes", "group delete readers")
	c.Prints("deleted group readers\n", "group delete readers --yes")
	for _, command := range []string{"describe", "why", "delete --yes", "reset --to-end"} {
		c.Fails(1, `group "readers" does not exist`, "group "+command+" readers")
	}
	c.Run("group reset prepared --topic events --to-end --yes")
	c.Prints("", "topic consume events --group prepared --to-end")
}

// joinAs adds a member to a group of the given type, which has the same name. It returns a function that removes it.
func joinAs(c e2e.CommandLine, kind, topic string) (leave func()) {
	if kind == "streams" {
		return joinStreams(c, topic)
	}
	ctx, cancel := context.WithCancel(context.Background())
	opts := []kgo.Opt{kgo.ConsumeTopics(topic), kgo.ClientID("client-" + kind)}
	switch kind {
	case "share":
		opts = append(opts, kgo.ShareGroup(kind))
	case "consumer":
		opts = append(opts, kgo.ServerSideBalancer(), kgo.Balancers(kgo.StickyBalancer()))
		fallthrough
	default:
		opts = append(opts, kgo.ConsumerGroup(kind), kgo.DisableAutoCommit())
	}
	cl := e2e.Client(c, c.Addrs, opts...)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			cl.PollFetches(ctx)
		}
		cl.Close()
	}()
	leave = func() { cancel(); <-done }
	c.Cleanup(leave)
	return leave
}

func joinStreams(c e2e.CommandLine, topic string) (leave func()) {
	cl := c.Client(kgo.ClientID("client-streams"))
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group, req.MemberID, req.ProcessID, req.RebalanceTimeoutMillis = "streams", "member", new("process"), 600_000
	req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{
		Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
			{SubtopologyID: "0", SourceTopics: []string{topic}}}}
	none := []kmsg.TaskIDs{}
	req.ActiveTasks = none
	req.StandbyTasks = none
	req.WarmupTasks = none
	heartbeat := func() (*kmsg.StreamsGroupHeartbeatResponse, error) {
		resp, err := req.RequestWith(e2e.Within(c.T), cl.Broker(int(e2e.Coordinator(c, cl, "streams").NodeID)))
		c.Must(err)
		return resp, kerr.ErrorForCode(resp.ErrorCode)
	}
	e2e.Eventually(c, time.Minute, "a streams task", func() error {
		resp, err := heartbeat()
		if err != nil {
			return err
		}
		req.MemberEpoch, req.Topology = resp.MemberEpoch, nil
		if len(resp.ActiveTasks) == 0 {
			return fmt.Errorf("no task in %+v", resp)
		}
		return nil
	})
	return func() {
		req.MemberEpoch = -1
		_, err := heartbeat()
		c.Must(err)
	}
}

func cliGroupTypes(c e2e.CommandLine) {
	c.Run("topic create work")
	c.Pipe("a\nb\nc\n", "topic produce work")
	isKafka := strings.Contains(c.Try("", "topic list --deleted").Stderr, "needs Chronik")
	for _, kind := range []string{"classic", "consumer", "share", "streams"} {
		leave := joinAs(c, kind, "work")
		e2e.Eventually(c, time.Minute, "an assigned member of "+kind, func() error {
			r := c.Try("", "group describe "+kind)
			if !strings.Contains(r.Stdout, "client-"+kind) || !strings.Contains(r.Stdout, "work:0") {
				return fmt.Errorf("%+v", r)
			}
			// A share group gets its offset at the first fetch. Without one, the reset below warns that it has no undo.
			// Kafka has no undo, and a fetch alone gives it no offset.
			g := e2e.Decoded[admin.GroupDescription](c, "group describe "+kind)
			if kind == "share" && !isKafka && (len(g.Offsets) == 0 || g.Offsets[0].Offset < 0) {
				return fmt.Errorf("no start offset in %+v", g)
			}
			return nil
		})
		if all := e2e.Decoded[[]admin.Group](c, "group list"); !slices.ContainsFunc(all, func(g admin.Group) bool {
			return g.Name == kind && g.Type == kind
		}) {
			c.Errorf("no %s group in %+v", kind, all)
		}
		if out := c.Run("group why " + kind); !strings.Contains(out, "\nwhy: ") {
			c.Errorf("why: %s", out)
		}
		c.Fails(1, "has members", "group reset --topic work --to-start --yes "+kind)
		c.Fails(1, "has members", "group delete --yes "+kind)
		leave()
		c.Run("group reset --topic work --to-offset 1 --yes " + kind)
		g := e2e.Decoded[admin.GroupDescription](c, "group describe "+kind)
		if g.Type != kind || len(g.Offsets) != 1 || g.Offsets[0].Offset != 1 || g.Lag != 2 || g.LagSeconds <= 0 {
			c.Errorf("after the reset: %+v", g)
		}
		c.Run("group delete --yes " + kind)
		c.Fails(1, "does not exist", "group describe "+kind)
	}
}

func cliTransactions(c e2e.CommandLine) {
	c.Run("topic create ledger")
	begin := func(id string) *kgo.Client {
		cl := c.Client(kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute))
		c.Must(cl.BeginTransaction())
		c.Must(cl.ProduceSync(e2e.Within(c.T), &kgo.Record{Topic: "ledger", Value: []byte(id)}).FirstErr())
		return cl
	}
	c.Pipe("plain\n", "topic produce ledger")
	first, second := begin("first"), begin("second")
	tx := e2e.Decoded[admin.Transaction](c, "transaction describe first")
	if tx.State != "Ongoing" || tx.Started == nil || fmt.Sprint(tx.Partitions) != "[ledger-0]" {
		c.Errorf("describe: %+v", tx)
	}
	if all := e2e.Decoded[[]admin.Transaction](c, "transaction list"); len(all) != 2 || all[1].ID != "second" {
		c.Errorf("list: %+v", all)
	}
	c.Prints("[]\n", "transaction list --hanging -o json")
	c.Fails(1, "no hanging transaction", "transaction abort --topic ledger --partition 0 --start-offset 1 --yes")
	c.Fails(2, "add --yes", "transaction abort first")
	c.Run("transaction abort first --yes")
	if first.EndTransaction(e2e.Within(c.T), kgo.TryCommit) == nil {
		c.Error("the aborted transaction was committed")
	}
	// The last offset before the open transaction is an aborted record, and its marker lies beyond.
	stopsAtTransaction(c, "ledger", "plain\n")
	c.Prints("plain\nfirst\nsecond\n", "topic consume ledger --to-end --uncommitted")
	c.Must(second.EndTransaction(e2e.Within(c.T), kgo.TryCommit))
	c.Prints("plain\nsecond\n", "topic consume ledger --from-beginning --max 2")
	c.Fails(1, "no ongoing transaction", "transaction abort first --yes")
	c.Fails(1, "does not exist", "transaction describe third")
}

func stopsAtTransaction(c e2e.CommandLine, topic, want string) {
	c.Helper()
	if r := c.Try("", "topic consume --to-end", topic); r.Code != 0 || r.Stdout != want || !strings.Contains(r.Stderr, "open transaction") {
		c.Errorf("got %+v, want %q and a notice", r, want)
	}
}
