//go:build e2e

package clients

import (
	"context"
	"encoding/base64"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/share"
	"chronik/cmd/internal/e2e"
)

// TestShareGroup uses a share group (KIP-932) with the official tools.
func TestShareGroup(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	addr := target(t)
	e2e.CreateTopic(t, []string{addr}, "sh", 2, -1, nil)
	run := func(in, tool string, args ...string) string {
		t.Helper()
		out, err := e2e.Java(t, 90*time.Second, in, tool, append([]string{"--bootstrap-server", addr}, args...)...)
		if err != nil {
			t.Fatalf("%s %v: %v\n%s", tool, args, err, out)
		}
		return strings.Join(e2e.Lines(out), "\n")
	}
	contains := func(out string, wants ...string) {
		t.Helper()
		for _, want := range wants {
			if !strings.Contains(out, want) {
				t.Fatalf("%q is missing in:\n%s", want, out)
			}
		}
	}
	run("", "kafka-configs", "--alter", "--group", "sharers", "--add-config", "share.auto.offset.reset=earliest")
	contains(run("", "kafka-configs", "--describe", "--group", "sharers"), "share.auto.offset.reset=earliest")
	run(strings.Repeat("x\n", 50), "kafka-console-producer", "--topic", "sh")
	out := run("", "kafka-console-share-consumer", "--topic", "sh", "--max-messages", "50", "--timeout-ms", "100000", "--group", "sharers")
	if n := strings.Count(out+"\n", "x\n"); n != 50 {
		t.Fatalf("%d of 50 records:\n%s", n, out)
	}
	contains(run("", "kafka-share-groups", "--list", "--state"), "sharers", "Empty")
	if lag := shareLag(t, addr, "sharers"); lag != 0 {
		t.Fatalf("the group is %d behind", lag)
	}
	member := e2e.StartJava(t, "kafka-verifiable-share-consumer", "--bootstrap-server", addr, "--topic", "sh", "--group-id", "sharers", "--acknowledgement-mode", "sync")
	member.WaitLine(t, `startup_complete`, time.Minute)
	e2e.Eventually(t, 30*time.Second, "the member is in the group", func() error {
		if out := run("", "kafka-share-groups", "--describe", "--group", "sharers", "--members", "--verbose"); !strings.Contains(out, "sh:0,1") {
			return fmt.Errorf("%s", out)
		}
		return nil
	})
	contains(run("", "kafka-groups", "--list", "--share"), "sharers", "Share")
	contains(run("", "kafka-share-groups", "--describe", "--group", "sharers", "--state"), "Stable")
	run(strings.Repeat("y\n", 20), "kafka-console-producer", "--topic", "sh")
	member.WaitLine(t, `offsets_acknowledged`, time.Minute)
	if out, err := e2e.Java(t, time.Minute, "", "kafka-share-groups", "--bootstrap-server", addr, "--delete", "--group", "sharers"); err == nil && !strings.Contains(out, "is not EMPTY") {
		t.Fatalf("a group with members was deleted:\n%s", out)
	}
	member.Signal(syscall.SIGTERM)
	member.WaitExit(t, 30*time.Second)
	contains(run("", "kafka-share-groups", "--describe", "--group", "sharers", "--state"), "Empty")
	contains(run("", "kafka-share-groups", "--group", "sharers", "--topic", "sh", "--reset-offsets", "--to-earliest", "--execute"), "sh")
	if lag := shareLag(t, addr, "sharers"); lag != 70 {
		t.Fatalf("after it was reset the group is %d behind", lag)
	}
	out = run("", "kafka-console-share-consumer", "--topic", "sh", "--max-messages", "70", "--timeout-ms", "100000", "--group", "sharers")
	if n := strings.Count(out+"\n", "x\n") + strings.Count(out+"\n", "y\n"); n != 70 {
		t.Fatalf("%d of 70 records:\n%s", n, out)
	}
	contains(run("", "kafka-share-groups", "--delete-offsets", "--group", "sharers", "--topic", "sh"), "sh")
	contains(run("", "kafka-share-groups", "--delete", "--group", "sharers"), "successful")
	if out := run("", "kafka-groups", "--list"); strings.Contains(out, "sharers") {
		t.Fatalf("the group is still there:\n%s", out)
	}
}

// shareLag is how far a share group is behind in all partitions of which it knows where it is.
func shareLag(t testing.TB, addr, group string) (lag int64) {
	t.Helper()
	offsets, err := e2e.ShareOffsets(e2e.Client(t, strings.Split(addr, ",")), group)
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range offsets {
		lag += max(o.Lag, 0)
	}
	return lag
}

// fromEarliest makes a share group begin with the first record.
func fromEarliest(t testing.TB, addrs []string, group string) {
	t.Helper()
	cl := e2e.Client(t, addrs)
	defer cl.Close()
	e2e.FromEarliestWith(t, cl, group)
}

var recordOffset = regexp.MustCompile(`"offset":(\d+)`)

// TestShareGroupKill kills a member, the leader of the only partition and the coordinators of a share group
// while two other members share that partition. Every record must be delivered and finally acknowledged, and
// the group's start offset must never decrease.
func TestShareGroupKill(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	e2e.Classpath(t)
	c := e2e.StartCluster(t, 3)
	e2e.CreateTopic(t, c.Addrs(), "shk", 1, 3, nil)
	fromEarliest(t, c.Addrs(), "many")
	load := e2e.StartLoad(t, c.Addrs(), "shk", 2, 200)
	one, two := e2e.StartSharer(t, c.Addrs(), "shk", "many"), e2e.StartSharer(t, c.Addrs(), "shk", "many")
	killed := e2e.StartJava(t, "kafka-verifiable-share-consumer", "--bootstrap-server", c.Bootstrap(), "--topic", "shk", "--group-id", "many", "--verbose")
	for _, s := range []*e2e.Sharer{one, two} {
		e2e.Eventually(t, time.Minute, "a member is given records", func() error {
			if s.Count() == 0 {
				return fmt.Errorf("nothing yet")
			}
			return nil
		})
	}
	killed.WaitLine(t, `"offset":`, time.Minute)
	killed.Kill()
	var start int64
	goesOn := func(what string) {
		t.Helper()
		began, before := time.Now(), start
		e2e.Eventually(t, 45*time.Second, "acknowledgements after "+what, func() error {
			offsets, err := e2e.ShareOffsets(e2e.Client(t, c.Addrs()), "many")
			if err != nil || len(offsets) == 0 {
				return fmt.Errorf("%v %v", offsets, err)
			}
			if offsets[0].StartOffset < start {
				t.Fatalf("the start of the group went from %d to %d", start, offsets[0].StartOffset)
			}
			start = offsets[0].StartOffset
			if start <= before+100 {
				return fmt.Errorf("the group starts at %d, before at %d", start, before)
			}
			return nil
		})
		t.Logf("acknowledgements go on %v after %s", time.Since(began), what)
	}
	goesOn("a member was killed")
	for _, role := range []struct {
		what, topic string
		victim      func() *e2e.Node
	}{
		{"the leader was killed", "shk", func() *e2e.Node { return c.Leader(t, "shk", 0) }},
		{"the coordinator of its state was killed", "__share_group_state", func() *e2e.Node { return shareCoordinator(t, c, "many", "shk", 0) }},
		{"the group's coordinator was killed", "__consumer_offsets", func() *e2e.Node { return c.Coordinator(t, "many") }},
	} {
		for _, topic := range []string{"shk", "__share_group_state", "__consumer_offsets"} {
			c.AwaitInSync(t, topic)
		}
		victim := role.victim()
		victim.Kill()
		goesOn(role.what)
		victim.Restart(t)
	}
	load.Stop()
	e2e.Eventually(t, 90*time.Second, "everything is acknowledged", func() error {
		offsets, err := e2e.ShareOffsets(e2e.Client(t, c.Addrs()), "many")
		if err != nil || len(offsets) == 0 || offsets[0].Lag != 0 {
			return fmt.Errorf("%+v %v", offsets, err)
		}
		return nil
	})
	one.Stop()
	two.Stop()
	given := map[int64]bool{}
	for _, s := range []*e2e.Sharer{one, two} {
		for o := range s.Seen {
			given[o] = true
		}
	}
	for _, l := range killed.Lines() {
		if m := recordOffset.FindStringSubmatch(l); m != nil {
			o, _ := strconv.ParseInt(m[1], 10, 64)
			given[o] = true
		}
	}
	again := 0
	for _, n := range one.Seen {
		again += n - 1
	}
	all := e2e.ReadAll(t, c.Addrs(), "shk")
	for _, r := range all {
		if !given[r.Offset] {
			t.Errorf("the record at offset %d was acknowledged and given to nobody", r.Offset)
		}
	}
	t.Logf("%d records, %d of them given to the first member again", len(all), again)
	load.Verify(t)
}

// shareCoordinator is the node that keeps the state of a share-partition.
func shareCoordinator(t testing.TB, c *e2e.Cluster, group, topic string, partition int32) *e2e.Node {
	t.Helper()
	cl := e2e.Client(t, c.Addrs())
	defer cl.Close()
	var found *e2e.Node
	e2e.Eventually(t, 30*time.Second, "a share coordinator", func() error {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		m := kmsg.NewPtrMetadataRequest()
		x := kmsg.NewMetadataRequestTopic()
		x.Topic = &topic
		m.Topics = append(m.Topics, x)
		meta, err := m.RequestWith(ctx, cl)
		if err != nil {
			return err
		}
		req := kmsg.NewPtrFindCoordinatorRequest()
		req.CoordinatorType = 2
		req.CoordinatorKeys = []string{fmt.Sprintf("%s:%s:%d", group, base64.RawURLEncoding.EncodeToString(meta.Topics[0].TopicID[:]), partition)}
		resp, err := req.RequestWith(ctx, cl)
		if err != nil {
			return err
		}
		k := resp.Coordinators[0]
		if err := kerr.ErrorForCode(k.ErrorCode); err != nil {
			return err
		}
		found = c.Nodes[k.NodeID-1]
		return nil
	})
	return found
}

// TestShareState sends the requests with which Apache Kafka's brokers store the state of a share-partition:
// initialize, read, write, summarize, delete.
func TestShareState(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	addr := target(t)
	e2e.CreateTopic(t, []string{addr}, "state", 1, -1, nil)
	cl := e2e.Client(t, []string{addr})
	defer cl.Close()
	ask := func(req kmsg.Request) kmsg.Response {
		t.Helper()
		var resp kmsg.Response
		e2e.Eventually(t, 30*time.Second, "the share coordinator", func() (err error) {
			ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
			defer cancel()
			if resp, err = cl.Broker(1).Request(ctx, req); err == nil && kerr.IsRetriable(kerr.ErrorForCode(share.ErrorOf(resp))) {
				err = kerr.ErrorForCode(share.ErrorOf(resp))
			}
			return err
		})
		return resp
	}
	find := kmsg.NewPtrFindCoordinatorRequest()
	m, err := kadm.NewClient(cl).Metadata(context.Background(), "state")
	if err != nil {
		t.Fatal(err)
	}
	id := m.Topics["state"].ID
	find.CoordinatorType, find.CoordinatorKeys = 2, []string{"by-hand:" + base64.RawURLEncoding.EncodeToString(id[:]) + ":0"}
	e2e.Eventually(t, 30*time.Second, "the coordinator is known", func() error {
		r, err := find.RequestWith(context.Background(), cl)
		if err == nil {
			err = kerr.ErrorForCode(r.Coordinators[0].ErrorCode)
		}
		return err
	})
	made := kmsg.NewPtrInitializeShareGroupStateRequest()
	mt, mp := kmsg.NewInitializeShareGroupStateRequestTopic(), kmsg.NewInitializeShareGroupStateRequestTopicPartition()
	mp.StateEpoch, mp.StartOffset = 3, 10
	mt.TopicID, mt.Partitions = id, append(mt.Partitions, mp)
	made.GroupID, made.Topics = "by-hand", append(made.Topics, mt)
	e2e.Expect(t, "made", share.ErrorOf(ask(made)), nil)
	wrote := kmsg.NewPtrWriteShareGroupStateRequest()
	wt, wp := kmsg.NewWriteShareGroupStateRequestTopic(), kmsg.NewWriteShareGroupStateRequestTopicPartition()
	b := kmsg.NewWriteShareGroupStateRequestTopicPartitionStateBatch()
	b.FirstOffset, b.LastOffset, b.DeliveryState, b.DeliveryCount = 12, 13, 2, 1
	wp.StateEpoch, wp.LeaderEpoch, wp.StartOffset, wp.DeliveryCompleteCount, wp.StateBatches = 3, 4, 11, 2, append(wp.StateBatches, b)
	wt.TopicID, wt.Partitions = id, append(wt.Partitions, wp)
	wrote.GroupID, wrote.Topics = "by-hand", append(wrote.Topics, wt)
	e2e.Expect(t, "written", share.ErrorOf(ask(wrote)), nil)
	read := kmsg.NewPtrReadShareGroupStateRequest()
	rt, rp := kmsg.NewReadShareGroupStateRequestTopic(), kmsg.NewReadShareGroupStateRequestTopicPartition()
	rp.LeaderEpoch = 4
	rt.TopicID, rt.Partitions = id, append(rt.Partitions, rp)
	read.GroupID, read.Topics = "by-hand", append(read.Topics, rt)
	if p := ask(read).(*kmsg.ReadShareGroupStateResponse).Topics[0].Partitions[0]; p.StartOffset != 11 || p.StateEpoch != 3 || len(p.StateBatches) != 1 || p.StateBatches[0].LastOffset != 13 {
		t.Errorf("read: %+v", p)
	}
	summary := kmsg.NewPtrReadShareGroupStateSummaryRequest()
	st, sp := kmsg.NewReadShareGroupStateSummaryRequestTopic(), kmsg.NewReadShareGroupStateSummaryRequestTopicPartition()
	st.TopicID, st.Partitions = id, append(st.Partitions, sp)
	summary.GroupID, summary.Topics = "by-hand", append(summary.Topics, st)
	if p := ask(summary).(*kmsg.ReadShareGroupStateSummaryResponse).Topics[0].Partitions[0]; p.StartOffset != 11 || p.LeaderEpoch != 4 || p.DeliveryCompleteCount != 2 {
		t.Errorf("summary: %+v", p)
	}
	gone := kmsg.NewPtrDeleteShareGroupStateRequest()
	gt, gp := kmsg.NewDeleteShareGroupStateRequestTopic(), kmsg.NewDeleteShareGroupStateRequestTopicPartition()
	gt.TopicID, gt.Partitions = id, append(gt.Partitions, gp)
	gone.GroupID, gone.Topics = "by-hand", append(gone.Topics, gt)
	e2e.Expect(t, "deleted", share.ErrorOf(ask(gone)), nil)
	e2e.Expect(t, "read what is gone", share.ErrorOf(ask(read)), kerr.InvalidRequest)
}
