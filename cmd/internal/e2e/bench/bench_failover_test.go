//go:build e2e

package bench

import (
	"context"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/actors/objectstore"
	"chronik/cmd/internal/e2e"
)

const (
	figureIdleMemory = "idle MB RSS per node"
	figureFrozen     = "write outage after SIGSTOP, s"
	figureKilled     = "write outage after kill -9, s"
	figureRestart    = "restart of the killed node, s"
)

// member is a node of Chronik or of Kafka. Its id is its index plus 1.
type member struct {
	*e2e.Process
	addr    string
	restart func(testing.TB)
}

func failoverRow() experiment {
	turn := benchTurn{"3 nodes", sideChronik, measureFailover}
	e := experiment{name: "failover", nodes: 3, ownKafka: true, turns: []benchTurn{turn, turn.on(sideKafka)},
		method: "Each round starts new clusters, without a warm-up, with 100 partitions of 3 replicas and one record each. " +
			"Memory is the nodes' median after 10 idle seconds. " +
			"Each fault hits a partition's leader, which may also lead the metadata, once all replicas are in sync. " +
			"A restart ends when the node logs that it serves clients."}
	for _, figure := range []string{figureIdleMemory, figureFrozen, figureKilled, figureRestart} {
		e.lines = append(e.lines, turn.line(figure).againstKafka().atMost(1))
	}
	return e
}

func measureFailover(r *turnRun) {
	members := r.startMembers()
	r.broker.create(r.t, benchTopic, 100, nil)
	objectstore.Goroutines{}.Sleep(r.t.Context(), 10*time.Second)
	var resident []float64
	for _, pid := range r.broker.pids {
		resident = append(resident, float64(e2e.RSS(r.t, pid))/1e6)
	}
	r.record(figureIdleMemory, e2e.Median(resident))

	frozen := r.failLeader(members, syscall.SIGSTOP, figureFrozen)
	frozen.Signal(syscall.SIGCONT)
	killed := r.failLeader(members, syscall.SIGKILL, figureKilled)
	killed.WaitExit(r.t, time.Minute)
	began := time.Now()
	killed.restart(r.t)
	r.record(figureRestart, time.Since(began).Seconds())
}

// startMembers starts a new cluster of the turn's side. Both sides understand the settings.
func (r *turnRun) startMembers(settings ...string) (members []member) {
	if r.side == sideChronik {
		r.use(e2e.StartCluster(r.t, r.nodeCount, "--config", e2e.ConfigFile(r.t, settings...)).Nodes...)
		for _, n := range r.nodes {
			members = append(members, member{n.Process, n.Addr, n.Restart})
		}
		return members
	}
	brokers := e2e.StartKafkas(r.t, r.nodeCount, "1g", append(settings, deletesSoon)...)
	r.broker = kafkaSide(r.side, brokers...)
	for _, k := range brokers {
		members = append(members, member{k.Process, k.Addr, func(t testing.TB) {
			k.Launch(t)
			k.Await(t)
		}})
	}
	return members
}

// failLeader signals the leader of partition 0, records the write outage, and returns that node.
func (r *turnRun) failLeader(members []member, signal syscall.Signal, figure string) member {
	var id int32
	e2e.Eventually(r.t, time.Minute, "replicas that are in sync", func() (err error) {
		id, err = settledLeader(r.t, members)
		return err
	})
	leader := members[id-1]
	var others []string
	for _, m := range members {
		if m.addr != leader.addr {
			others = append(others, m.addr)
		}
	}
	leader.Signal(signal)
	r.record(figure, e2e.Resumed(r.t, others, benchTopic, id).Seconds())
	return leader
}

// settledLeader returns the leader of partition 0, if all members agree on it and see all replicas in sync.
func settledLeader(t *testing.T, members []member) (leader int32, err error) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	for i, m := range members {
		cl := e2e.Client(t, []string{m.addr})
		metadata, err := kadm.NewClient(cl).Metadata(ctx, benchTopic)
		cl.Close()
		if err != nil {
			return 0, err
		}
		partitions := metadata.Topics[benchTopic].Partitions
		if i == 0 {
			leader = partitions[0].Leader
		}
		if leader < 1 || partitions[0].Leader != leader {
			return 0, fmt.Errorf("the nodes name the leaders %d and %d", leader, partitions[0].Leader)
		}
		for _, p := range partitions {
			if len(p.ISR) < len(members) {
				return 0, fmt.Errorf("partition %d has the in-sync replicas %v", p.Partition, p.ISR)
			}
		}
	}
	return leader, nil
}
