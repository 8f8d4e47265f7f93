package actortest

import (
	"errors"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/metadata"
	"chronik/actors/offline/recovery"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// AtLevel lets the nodes that start meanwhile support no higher level.
func AtLevel(level cluster.FeatureLevel, run func()) {
	f := cluster.FeatureOf(cluster.ChronikVersion)
	defer func(most int16) { f.Max = most }(f.Max)
	f.Max = int16(level)
	run()
}

// SetOn gives nodes a broker setting, which applies from their next start.
func SetOn(nodes []*Node, name, value string) {
	for _, n := range nodes {
		n.Settings.Kafka[name] = value
	}
}

// TransferTo asks a partition's leader to hand over to a node, and reports whether that leads.
func (c *Cluster) TransferTo(to *Node, g wal.GroupID) bool {
	im, id := to.View().Image(), kafka.NodeID(to.ID)
	ref, known := im.ByGroup[g]
	for _, from := range c.Nodes {
		if !known || from == to || !from.Alive() {
			continue
		}
		if pid := from.View().Replica(g); pid != nil {
			from.Handle.Node.Runtime.System.Root.Send(pid, &message.TransferLeadership{To: im.ReplicaOn(ref.Partition, id)})
		}
	}
	return to.View().Leader(g).Leader == id
}

// RecoverWithPowerCuts interrupts the recovery at each disk operation in turn, until it has taken effect.
func RecoverWithPowerCuts(t *testing.T, n *Node) (plan *recovery.Plan) {
	for allowed := 0; ; allowed++ {
		n.Disk.Before = nil
		next, err := recovery.Open(n.Disk, n.Settings.DataDir, nil)
		if errors.Is(err, metadata.ErrAlone) && plan != nil {
			return plan
		} else if err != nil {
			t.Fatal(err)
		}
		plan = next
		left := allowed
		n.Disk.Before = func(string, string) error {
			left--
			if left < 0 {
				return syscall.EIO
			}
			return nil
		}
		err = plan.Apply()
		_ = plan.Close()
		n.Disk = n.Disk.Crash(n.world.Rand, 0.5)
		n.Disk.Before = nil
		if err == nil {
			return plan
		}
	}
}

// SlowTableReads delays each fetch by which a table reads records.
func (w *Scene) SlowTableReads(d time.Duration) {
	delayed := map[*message.Fetch]bool{}
	w.c.AfterStep = func() {
		for i := len(w.c.runnable) - 1; i >= 0; i-- {
			m := w.c.runnable[i]
			m.user = slices.DeleteFunc(m.user, func(mail any) bool {
				f, ok := actor.UnwrapEnvelopeMessage(mail).(*message.Fetch)
				if !ok || !f.Undelayed || f.MaxBytes <= 1 || delayed[f] {
					return false
				}
				delayed[f] = true
				w.c.After(d, func() { m.PostUserMessage(mail) })
				return true
			})
			if !m.ready() {
				w.c.take(i).queued = false
			}
		}
	}
}
