//go:build e2e

package actortest

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/protocol/kafka"
	"chronik/wal/verify"
	"chronik/wal/vfs/memfs"
)

// startLoss starts a cluster whose partitions are written and moved under faults.
func startLoss(t *testing.T, seed uint64, nodes int) (*lossClients, *Faults) {
	c := NewCluster(seed, nodes)
	c.Brief = true
	c.Turn()
	cryptotest.SetGlobalRandom(t, c.Seed)
	if os.Getenv("CHRONIK_SIM_TELL") != "" {
		c.Tell(func(line string) { fmt.Println(line) })
	}
	Watch(c)
	for _, n := range c.Nodes {
		n.Settings.ClusterSecret = "secret"
		n.Start()
	}
	w := &lossClients{Scene: newScene(t, c, "admin")}
	w.client.CreateTopic("t", partitions, 3, w.start)
	w.Await("the first records", func() bool { return len(w.acks) > 20 })
	w.moving = true
	f := NewFaults(c)
	w.Await("faults", func() bool { return f.Count >= 3+int(seed%8) })
	return w, f
}

// TestSimulationUncleanElection: two of five nodes are lost, and an operator asks for unclean elections again and
// again. In odd seeds faults go on meanwhile; in even ones the survivors were in sync, so nothing may be lost.
// Then the nodes return, with their old data or with none.
func TestSimulationUncleanElection(t *testing.T) {
	suite.Require(t, suite.Integration)
	suite.Seeds(t, 2, 40, func(t *testing.T, seed uint64) {
		w, f := startLoss(t, seed, 5)
		c, inSync := w.c, seed%2 == 0
		w.moving = false
		if inSync {
			w.settle(f)
		}
		var lost []*Node
		var first []kafka.NodeID
		w.Await("a node with the metadata", func() bool {
			if im := w.Newest(); im != nil && im.Topics["t"] != nil {
				first = im.Topics["t"].Partitions[0].Replicas
			}
			return first != nil
		})
		for _, id := range first[:2] {
			lost = append(lost, c.Nodes[id-1])
			c.Nodes[id-1].Leave()
		}
		w.paused, w.electing = false, true
		w.elect()
		if more := f.Count + 10; !inSync {
			w.Await("faults during elections", func() bool { return f.Count >= more })
		}
		f.Stop()
		c.RunFor(lateFaults)
		w.awaitAcks()
		w.electing = false
		c.RunFor(2 * clientRequest)
		for _, n := range lost {
			if c.Rand.IntN(3) == 0 {
				n.Disk = memfs.NewMem()
				n.Settings.LostDirectory = w.Newest().Nodes[kafka.NodeID(n.ID)].Directory.String()
			}
			n.Return()
		}
		w.awaitAcks()
		w.settle(f)
		if inSync && w.Newest().Topics["t"].Partitions[0].Revival == nil {
			t.Error("partition 0 had no unclean election")
		}
		w.verify(inSync)
	})
}

// TestSimulationRecover: all nodes but one are lost. The survivor is recovered, with power cuts in the middle of
// that and of its start. The old nodes return and must stay out; with empty disks they join.
func TestSimulationRecover(t *testing.T) {
	suite.Require(t, suite.Integration)
	suite.Seeds(t, 2, 40, func(t *testing.T, seed uint64) {
		w, f := startLoss(t, seed, []int{3, 5}[seed%2])
		c := w.c
		survivor := c.Nodes[c.Rand.IntN(len(c.Nodes))]
		survivor.Leave() // the others go on without it for a while
		f.Stop()
		c.RunFor(lateFaults)
		producer := w.producerID()
		w.moving, w.paused = false, true
		var others []*Node
		for _, n := range c.Nodes {
			n.Leave()
			if n != survivor {
				others = append(others, n)
			}
		}
		c.RunFor(2 * clientRequest)

		if seed%3 == 0 { // it was found to be rolled back, and waited to rejoin
			if err := survivor.Disk.MkdirAll("data/rejoining"); err != nil {
				t.Fatal(err)
			}
		}
		plan := RecoverWithPowerCuts(t, survivor)
		survivor.Return()
		for range 3 {
			survivor.CrashAtDisk(1 + c.Rand.IntN(30))
			c.RunFor(time.Duration(c.Rand.IntN(400)) * time.Millisecond)
			survivor.Crash()
			survivor.CrashAtDisk(0)
			survivor.Start()
		}
		for _, n := range others {
			n.Return()
		}
		c.RunFor(20 * time.Second)
		if !w.refusing(others) { // by now they have elected a leader among themselves
			t.Error("old members serve clients")
		}
		for i, p := range plan.Partitions {
			if got := len(w.read(int32(i))); p.Stored != nil && int64(got) != max(0, p.Stored.NextOffset) {
				t.Fatalf("%s ends at %d, but the directory held records up to %d", p.Name, got, p.Stored.NextOffset)
			}
		}
		if next := w.producerID(); next <= producer {
			t.Errorf("producer id %d follows %d", next, producer)
		}
		w.paused = false
		w.awaitAcks()

		for _, n := range others {
			n.Crash()
			n.Disk = memfs.NewMem()
			n.Start()
		}
		w.Await("all nodes", func() bool { return len(survivor.View().Image().Nodes) == len(c.Nodes) })
		for p := range int32(partitions) {
			w.Await("three replicas", func() bool {
				w.move(p)
				c.RunFor(time.Second)
				return len(survivor.View().Image().Topics["t"].Partitions[p].Replicas) == 3
			})
		}
		w.awaitAcks()
		w.settle(f)
		w.verify(false)
	})
}

// refusing reports whether none of the nodes answers a client.
func (w *lossClients) refusing(nodes []*Node) bool {
	answers := 0
	for _, n := range nodes {
		w.c.NewClient("probe").Ask(KafkaAddr(n.ID), kmsg.NewPtrApiVersionsRequest(), func(_ kmsg.Response, err error) {
			if !errors.Is(err, errClosed) {
				answers++
			}
		})
	}
	w.c.RunFor(clientRequest + time.Second)
	return answers == 0
}

// verify checks what still holds after a loss: no record occurs twice, all replicas are equal, and whatever was
// acknowledged since a partition's last unclean election is at its offset. With lossless, so is everything else.
func (w *lossClients) verify(lossless bool) {
	w.t.Helper()
	for _, p := range w.Newest().Topics["t"].Partitions {
		values, seen := w.read(int32(p.Index)), map[string]bool{}
		for offset, v := range values {
			if seen[v] {
				w.t.Errorf("partition %d: %q is at offset %d again", p.Index, v, offset)
			}
			seen[v] = true
		}
		for _, a := range w.acks {
			if a.partition != int32(p.Index) || (!lossless && p.Revival != nil && a.term < p.Revival.Term) {
				continue
			}
			if a.offset >= int64(len(values)) || values[a.offset] != a.value {
				w.t.Fatalf("partition %d lost %+v; its last unclean election: %+v", p.Index, a, p.Revival)
			}
		}
		for _, id := range p.Replicas {
			n := w.c.Nodes[id-1]
			disk := n.Disk.Crash(w.c.Rand, 1)
			disk.Before = nil
			var out strings.Builder
			report, err := verify.Export(disk, n.Settings.DataDir, fmt.Sprint("t-", p.Index), nil, nil, &out)
			if err != nil || report.Damaged() {
				w.t.Fatalf("node %d, partition %d: %v, %+v", id, p.Index, err, report)
			}
			lines := strings.Split(out.String(), "\n")
			for i, v := range values {
				if len(lines) != len(values)+1 || !strings.Contains(lines[i], `"value":"`+v+`"`) {
					w.t.Fatalf("node %d has %d records of partition %d, clients read %d; they differ at offset %d",
						id, len(lines)-1, p.Index, len(values), i)
				}
			}
		}
	}
}

// TestUncleanElectionAfterCorruption: two of three replicas cannot start, though their nodes run. The third one
// takes over with all its records, and the other two are replaced.
func TestUncleanElectionAfterCorruption(t *testing.T) {
	w, f := startLoss(t, 3, 3)
	w.moving = false
	w.Await("segments", func() bool { return len(w.acks) > 600 })
	w.settle(f)
	manifest := fmt.Sprintf("data/segments/%d/manifest", w.Newest().Topics["t"].Partitions[0].Group)
	for _, n := range w.c.Nodes[:2] {
		n.CrashKeeping(1)
		if _, ok := n.Disk.Flip(manifest, 20, 1); !ok {
			t.Fatalf("there is no %s", manifest)
		}
		n.rotten = true
		n.Start()
	}
	w.c.RunFor(lateFaults) // until the other partitions have leaders again, the election would apply to them, too
	w.paused, w.electing = false, true
	w.elect()
	w.awaitAcks()
	w.electing = false
	w.settle(f)
	for _, p := range w.Newest().Topics["t"].Partitions {
		if (p.Revival != nil) != (p.Index == 0) {
			t.Errorf("partition %d: unclean election %+v", p.Index, p.Revival)
		}
	}
	w.verify(true)
}
