package e2e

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
)

func cliGroups(c commandLine) {
	c.run("topic create events")
	var in strings.Builder
	for i := range 5 { // five to one hours old
		fmt.Fprintf(&in, `{"value":"%d","timestamp":%d}`+"\n", i,
			time.Now().Add(time.Duration(i-5)*time.Hour).UnixMilli())
	}
	c.pipe(in.String(), "topic produce events --json")
	c.prints("0\n1\n", "topic consume events --group readers --from-beginning --max 2")
	g := decoded[admin.GroupDescription](c, "group describe readers")
	if g.Type != "classic" || len(g.Members) != 0 || g.Lag != 3 || int(g.LagSeconds/3600) != 3 ||
		g.Offsets[0].Offset != 2 {
		c.Errorf("describe: %+v", g)
	}
	c.prints("2\n3\n4\n", "topic consume events --group readers --to-end")
	c.prints("", "topic consume events --group readers --to-end")

	offset := func() int64 { return decoded[admin.GroupDescription](c, "group describe readers").Offsets[0].Offset }
	if r := c.try("", "group reset readers --to-start"); r.code != 2 || !strings.Contains(r.stdout, "NEW OFFSET") {
		c.Errorf("reset without --yes: %+v", r)
	}
	if c.run("group reset readers --to-start --dry-run"); offset() != 5 {
		c.Error("a plan changed the offset")
	}
	for to, want := range map[string]int64{"--to-start": 0, "--to-end": 5, "--to-offset 99": 5,
		"--to-offset 1 --topic events:0": 1, "--to-time 150m": 3} {
		if c.run("group reset readers --yes " + to); offset() != want {
			c.Errorf("reset %s: offset %d, want %d", to, offset(), want)
		}
	}
	c.run("group reset readers --to-start --yes")
	c.run("topic trim events --before 90m --yes")
	if g := decoded[admin.GroupDescription](c, "group describe readers"); g.Lag != 1 || int(g.LagSeconds/3600) != 1 {
		c.Errorf("deleted records count as lag: %+v", g)
	}
	c.prints("4\n", "topic consume events --group readers --to-end")
	c.fails(1, "it is internal", "topic delete __consumer_offsets --yes")
	c.fails(2, "add --yes", "group delete readers")
	c.prints("deleted group readers\n", "group delete readers --yes")
	for _, command := range []string{"describe", "delete --yes", "reset --to-end"} {
		c.fails(1, `group "readers" does not exist`, "group "+command+" readers")
	}
	c.run("group reset prepared --topic events --to-end --yes")
	c.prints("", "topic consume events --group prepared --to-end")
}

// joinAs adds a member to a group of the given type, which has the same name. It returns a function that removes it.
func joinAs(c commandLine, kind, topic string) (leave func()) {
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
	cl := client(c, c.addrs, opts...)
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

func joinStreams(c commandLine, topic string) (leave func()) {
	cl := c.client(kgo.ClientID("client-streams"))
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group, req.MemberID, req.ProcessID, req.RebalanceTimeoutMillis = "streams", "member", new("process"), 600_000
	req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{
		Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
			{SubtopologyID: "0", SourceTopics: []string{topic}}}}
	none := []kmsg.TaskIDs{}
	req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = none, none, none
	heartbeat := func() (*kmsg.StreamsGroupHeartbeatResponse, error) {
		resp, err := req.RequestWith(within(c.T), cl.Broker(int(coordinator(c, cl, "streams").NodeID)))
		c.must(err)
		return resp, kerr.ErrorForCode(resp.ErrorCode)
	}
	Eventually(c, time.Minute, "a streams task", func() error {
		resp, err := heartbeat()
		if err != nil {
			return err
		}
		if req.MemberEpoch, req.Topology = resp.MemberEpoch, nil; len(resp.ActiveTasks) == 0 {
			return fmt.Errorf("no task in %+v", resp)
		}
		return nil
	})
	return func() {
		req.MemberEpoch = -1
		_, err := heartbeat()
		c.must(err)
	}
}

func cliGroupTypes(c commandLine) {
	c.run("topic create work")
	c.pipe("a\nb\nc\n", "topic produce work")
	for _, kind := range []string{"classic", "consumer", "share", "streams"} {
		leave := joinAs(c, kind, "work")
		Eventually(c, time.Minute, "an assigned member of "+kind, func() error {
			r := c.try("", "group describe "+kind)
			if !strings.Contains(r.stdout, "client-"+kind) || !strings.Contains(r.stdout, "work:0") {
				return fmt.Errorf("%+v", r)
			}
			return nil
		})
		if all := decoded[[]admin.Group](c, "group list"); !slices.ContainsFunc(all, func(g admin.Group) bool {
			return g.Name == kind && g.Type == kind
		}) {
			c.Errorf("no %s group in %+v", kind, all)
		}
		c.fails(1, "has members", "group reset --topic work --to-start --yes "+kind)
		c.fails(1, "has members", "group delete --yes "+kind)
		leave()
		c.run("group reset --topic work --to-offset 1 --yes " + kind)
		g := decoded[admin.GroupDescription](c, "group describe "+kind)
		if g.Type != kind || len(g.Offsets) != 1 || g.Offsets[0].Offset != 1 || g.Lag != 2 || g.LagSeconds <= 0 {
			c.Errorf("after the reset: %+v", g)
		}
		c.run("group delete --yes " + kind)
		c.fails(1, "does not exist", "group describe "+kind)
	}
}

func cliTransactions(c commandLine) {
	c.run("topic create ledger")
	begin := func(id string) *kgo.Client {
		cl := c.client(kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute))
		c.must(cl.BeginTransaction())
		c.must(cl.ProduceSync(within(c.T), &kgo.Record{Topic: "ledger", Value: []byte(id)}).FirstErr())
		return cl
	}
	c.pipe("plain\n", "topic produce ledger")
	first, second := begin("first"), begin("second")
	tx := decoded[admin.Transaction](c, "transaction describe first")
	if tx.State != "Ongoing" || tx.Started == nil || fmt.Sprint(tx.Partitions) != "[ledger-0]" {
		c.Errorf("describe: %+v", tx)
	}
	if all := decoded[[]admin.Transaction](c, "transaction list"); len(all) != 2 || all[1].ID != "second" {
		c.Errorf("list: %+v", all)
	}
	c.prints("[]\n", "transaction list --hanging -o json")
	c.fails(1, "no hanging transaction", "transaction abort --topic ledger --partition 0 --start-offset 1 --yes")
	c.fails(2, "add --yes", "transaction abort first")
	c.run("transaction abort first --yes")
	if first.EndTransaction(within(c.T), kgo.TryCommit) == nil {
		c.Error("the aborted transaction was committed")
	}
	// The last offset before the open transaction is an aborted record, and its marker lies beyond.
	c.prints("plain\n", "topic consume ledger --to-end")
	c.prints("plain\nfirst\nsecond\n", "topic consume ledger --to-end --uncommitted")
	c.must(second.EndTransaction(within(c.T), kgo.TryCommit))
	c.prints("plain\nsecond\n", "topic consume ledger --from-beginning --max 2")
	c.fails(1, "no ongoing transaction", "transaction abort first --yes")
	c.fails(1, "does not exist", "transaction describe third")
}
