//go:build e2e

package clients

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestConsumerProtocol uses a consumer group of KIP-848 with the official tools.
func TestConsumerProtocol(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	addr := target(t)
	e2e.CreateTopic(t, []string{addr}, "cp", 4, -1, nil)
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
	run(strings.Repeat("x\n", 50), "kafka-console-producer", "--topic", "cp")
	out := run("", "kafka-console-consumer", "--topic", "cp", "--from-beginning", "--max-messages", "50", "--timeout-ms", "100000",
		"--group", "new", "--consumer-property", "group.protocol=consumer")
	if n := strings.Count(out+"\n", "x\n"); n != 50 {
		t.Fatalf("%d of 50 records:\n%s", n, out)
	}
	member := e2e.StartJava(t, "kafka-verifiable-consumer", "--bootstrap-server", addr, "--topic", "cp", "--group-id", "new", "--group-protocol", "consumer", "--group-remote-assignor", "range")
	member.WaitLine(t, `partitions_assigned`, time.Minute)
	contains(run("", "kafka-consumer-groups", "--list", "--type", "consumer", "--state"), "new", "Consumer", "Stable")
	contains(run("", "kafka-groups", "--list", "--consumer"), "new", "Consumer")
	contains(run("", "kafka-consumer-groups", "--describe", "--group", "new"), "cp", "50")
	contains(run("", "kafka-consumer-groups", "--describe", "--group", "new", "--state"), "range", "Stable")
	contains(run("", "kafka-consumer-groups", "--describe", "--group", "new", "--members", "--verbose"), "cp:0,1,2,3", "consumer")
	run("", "kafka-configs", "--alter", "--group", "new", "--add-config", "consumer.heartbeat.interval.ms=6000")
	contains(run("", "kafka-configs", "--describe", "--group", "new"), "consumer.heartbeat.interval.ms=6000")
	if out, err := e2e.Java(t, time.Minute, "", "kafka-consumer-groups", "--bootstrap-server", addr, "--delete", "--group", "new"); err == nil && !strings.Contains(out, "not empty") {
		t.Fatalf("a group with members was deleted:\n%s", out)
	}
	second := e2e.StartJava(t, "kafka-verifiable-consumer", "--bootstrap-server", addr, "--topic", "cp", "--group-id", "new", "--group-protocol", "consumer")
	second.WaitLine(t, `partitions_assigned`, time.Minute)
	second.Signal(syscall.SIGTERM)
	second.WaitExit(t, 30*time.Second)
	why, err := e2e.Run(t, time.Minute, "", e2e.Binary(t), "group", "why", "new", "--bootstrap-server", addr)
	if err != nil {
		t.Fatalf("%v\n%s", err, why)
	}
	contains(why, "group new (consumer)", "joined", "left")
	if why, err = e2e.Run(t, time.Minute, "", e2e.Binary(t), "group", "why", "-o", "json", "new", "--bootstrap-server", addr); err != nil || !strings.Contains(why, `"took_ms": `) {
		t.Fatalf("%v\n%s", err, why)
	}
	if why, err = e2e.Run(t, time.Minute, "", e2e.Binary(t), "group", "why", "nobody", "--bootstrap-server", addr); err == nil || !strings.Contains(why, "does not exist") {
		t.Fatalf("%v\n%s", err, why)
	}
	member.Signal(syscall.SIGTERM)
	member.WaitExit(t, 30*time.Second)
	contains(run("", "kafka-consumer-groups", "--describe", "--group", "new", "--state"), "Empty")
	contains(run("", "kafka-consumer-groups", "--group", "new", "--topic", "cp", "--reset-offsets", "--to-earliest", "--execute"), "cp")
	run("", "kafka-consumer-groups", "--delete-offsets", "--group", "new", "--topic", "cp")
	contains(run("", "kafka-consumer-groups", "--delete", "--group", "new"), "successful")
	if out := run("", "kafka-groups", "--list"); strings.Contains(out, "new") {
		t.Fatalf("the group is still there:\n%s", out)
	}
}

// TestConfluentConsumerProtocol runs librdkafka's consumers of the new protocol: one and several, with both
// assignors, and static members.
func TestConfluentConsumerProtocol(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	scripted(t, "python3", "confluent_consumer_protocol.py", "-c", "import confluent_kafka")
}

// offsetsRise polls a group's committed offsets until the test ends: none ever goes back.
func offsetsRise(t *testing.T, addrs []string, group string) (stop func()) {
	cl := e2e.Client(t, addrs)
	ctx, cancel := context.WithCancel(context.Background())
	var done sync.WaitGroup
	done.Add(1)
	go func() {
		defer done.Done()
		seen := map[string]int64{}
		tick := time.NewTicker(50 * time.Millisecond)
		defer tick.Stop()
		for ctx.Err() == nil {
			<-tick.C
			offsets, err := kadm.NewClient(cl).FetchOffsets(ctx, group)
			if err != nil {
				continue
			}
			offsets.Each(func(o kadm.OffsetResponse) {
				if at := e2e.Key(o.Topic, o.Partition); o.Err == nil && o.At >= seen[at] {
					seen[at] = o.At
				} else if o.Err == nil {
					t.Errorf("the committed offset of %s went from %d to %d", at, seen[at], o.At)
				}
			})
		}
	}()
	return func() {
		cancel()
		done.Wait()
		cl.Close()
	}
}

// TestConsumerProtocolFailover repeatedly kills the coordinator of a group with three Java and Go members.
// They must continue within the time of a failover, everything must be consumed, and no committed offset may
// decrease.
func TestConsumerProtocolFailover(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	e2e.Classpath(t)
	c := e2e.StartCluster(t, 3)
	e2e.CreateTopic(t, c.Addrs(), "cpf", 4, 3, nil)
	load := e2e.StartLoad(t, c.Addrs(), "cpf", 2, 200)
	var members []*e2e.Process
	for range 2 {
		members = append(members, e2e.StartJava(t, "kafka-verifiable-consumer", "--bootstrap-server", c.Bootstrap(), "--topic", "cpf", "--group-id", "watch",
			"--group-protocol", "consumer", "--reset-policy", "earliest"))
	}
	var mu sync.Mutex
	got := 0
	cl := e2e.Client(t, c.Addrs(), kgo.ConsumeTopics("cpf"), kgo.ConsumerGroup("watch"), kgo.ServerSideBalancer(), kgo.Balancers(kgo.StickyBalancer()),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.AutoCommitInterval(200*time.Millisecond))
	ctx, cancel := context.WithCancel(context.Background())
	var polls sync.WaitGroup
	polls.Add(1)
	go func() {
		defer polls.Done()
		for ctx.Err() == nil {
			if n := cl.PollFetches(ctx).NumRecords(); n > 0 {
				mu.Lock()
				got += n
				mu.Unlock()
			}
		}
	}()
	for _, m := range members {
		m.WaitLine(t, `records_consumed`, time.Minute)
	}
	e2e.Eventually(t, time.Minute, "the Go member consumes", func() error {
		mu.Lock()
		defer mu.Unlock()
		if got == 0 {
			return fmt.Errorf("nothing yet")
		}
		return nil
	})
	stop := offsetsRise(t, c.Addrs(), "watch")
	for range 3 {
		c.AwaitInSyncEverywhere(t, "cpf")
		c.AwaitInSyncEverywhere(t, "__consumer_offsets")
		victim := c.Coordinator(t, "watch")
		victim.Kill()
		killed := time.Now()
		before := committed(t, c.Addrs(), "watch")
		e2e.Eventually(t, 30*time.Second, "commits after the coordinator was killed", func() error {
			if now := committed(t, c.Addrs(), "watch"); now <= before {
				return fmt.Errorf("%d and %d", before, now)
			}
			return nil
		})
		t.Logf("commits go on %v after the coordinator was killed", time.Since(killed))
		victim.Restart(t)
	}
	load.Stop()
	e2e.Eventually(t, time.Minute, "everything is committed", func() error {
		if now := committed(t, c.Addrs(), "watch"); now != load.Count() {
			return fmt.Errorf("%d of %d", now, load.Count())
		}
		return nil
	})
	stop()
	cancel()
	polls.Wait()
	cl.Close()
	c.AwaitInSyncEverywhere(t, "__consumer_offsets") // every node must list the restarted one again
	where := fmt.Sprintf("coordinated by node %d", c.Coordinator(t, "watch").ID)
	for _, n := range c.Nodes { // any of them finds who knows why
		out, err := e2e.Run(t, time.Minute, "", e2e.Binary(t), "group", "why", "watch", "--bootstrap-server", n.Addr)
		if err != nil || !strings.Contains(out, where) || !strings.Contains(out, "left") || !strings.Contains(out, "joined") {
			t.Fatalf("node %d: %v\n%s", n.ID, err, out)
		}
		t.Logf("\n%s", out)
	}
	load.Verify(t)
}

// committed is the sum of a group's committed offsets.
func committed(t *testing.T, addrs []string, group string) (sum int64) {
	t.Helper()
	cl := e2e.Client(t, addrs)
	defer cl.Close()
	e2e.Eventually(t, 30*time.Second, "the offsets of "+group, func() error {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		offsets, err := kadm.NewClient(cl).FetchOffsets(ctx, group)
		if err != nil {
			return err
		}
		sum = 0
		offsets.Each(func(o kadm.OffsetResponse) { sum += max(o.At, 0) })
		return nil
	})
	return sum
}

// TestOnlineUpgrade changes a group of Java consumers from the classic protocol to the consumer protocol and
// back, one member at a time, under load. The group must change its type twice, everything must be consumed,
// and no committed offset may decrease.
func TestOnlineUpgrade(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	strategies := []string{"CooperativeStickyAssignor", "RangeAssignor"}
	for _, strategy := range suite.Size(t, strategies[:1], strategies) {
		t.Run(strategy, func(t *testing.T) { rollProtocols(t, "org.apache.kafka.clients.consumer."+strategy) })
	}
}

func rollProtocols(t *testing.T, strategy string) {
	e2e.Classpath(t)
	c := e2e.StartCluster(t, 3)
	e2e.CreateTopic(t, c.Addrs(), "roll", 4, 3, nil)
	load := e2e.StartLoad(t, c.Addrs(), "roll", 1, 100)
	start := func(protocol string) *e2e.Process {
		args := []string{"--bootstrap-server", c.Bootstrap(), "--topic", "roll", "--group-id", "rolling", "--group-protocol", protocol, "--reset-policy", "earliest"}
		if protocol == "classic" {
			args = append(args, "--assignment-strategy", strategy)
		}
		p := e2e.StartJava(t, "kafka-verifiable-consumer", args...)
		p.WaitLine(t, `partitions_assigned`, time.Minute)
		return p
	}
	typeIs := func(want string) {
		t.Helper()
		cl := e2e.Client(t, c.Addrs())
		defer cl.Close()
		e2e.Eventually(t, time.Minute, "a group of type "+want, func() error {
			ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
			defer cancel()
			found := "nothing"
			for _, shard := range cl.RequestSharded(ctx, kmsg.NewPtrListGroupsRequest()) {
				if shard.Err != nil {
					return shard.Err
				}
				for _, g := range shard.Resp.(*kmsg.ListGroupsResponse).Groups {
					if g.Group == "rolling" {
						found = g.GroupType + " " + g.GroupState
					}
				}
			}
			if found != want+" Stable" {
				return fmt.Errorf("it is %s", found)
			}
			return nil
		})
	}
	members := []*e2e.Process{start("classic"), start("classic")}
	typeIs("classic")
	stop := offsetsRise(t, c.Addrs(), "rolling")
	for _, protocol := range []string{"consumer", "classic"} {
		for i := range members {
			next := start(protocol)
			members[i].Signal(syscall.SIGTERM)
			members[i].WaitExit(t, time.Minute)
			members[i] = next
			if i == 0 {
				typeIs("consumer") // both protocols are in it
			}
		}
		typeIs(protocol)
		before := committed(t, c.Addrs(), "rolling")
		e2e.Eventually(t, time.Minute, "commits of the "+protocol+" protocol", func() error {
			if now := committed(t, c.Addrs(), "rolling"); now <= before {
				return fmt.Errorf("%d and %d", before, now)
			}
			return nil
		})
	}
	load.Stop()
	e2e.Eventually(t, time.Minute, "everything is committed", func() error {
		if now := committed(t, c.Addrs(), "rolling"); now != load.Count() {
			return fmt.Errorf("%d of %d", now, load.Count())
		}
		return nil
	})
	stop()
	load.Verify(t)
}
