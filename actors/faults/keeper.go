package faults

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/message"
	"chronik/actors/node/metric"
	"chronik/actors/peerlink"
	"chronik/protocol/kafka"
	"chronik/wal/vfs"
)

// Injection is what a node with fault injection has between its actors and their disk and links.
type Injection struct {
	Disk  *vfs.Faults
	links atomic.Pointer[map[kafka.NodeID]peerlink.Shape]
}

// New wraps a disk. A slow disk waits by calling sleep.
func New(disk vfs.FS, sleep func(time.Duration)) *Injection {
	in := &Injection{Disk: vfs.NewFaults(disk)}
	in.Disk.Sleep = sleep
	in.links.Store(&map[kafka.NodeID]peerlink.Shape{})
	return in
}

// Link returns what the active faults do to the link to a node. Any actor may call it.
func (in *Injection) Link(n kafka.NodeID) peerlink.Shape { return (*in.links.Load())[n] }

// Keeper is the actor of the fault keeper.
type Keeper struct {
	node  *actors.Node
	box   *ask.Box
	in    *Injection
	last  int
	force []*inForce // by id

	active map[string]*metrics.Gauge
	total  map[string]*metrics.Counter
}

// inForce is an active fault.
type inForce struct {
	message.Fault
	end    func(actor.Context)
	expiry ask.Handle
}

// Keeper returns the producer of the fault keeper.
func (in *Injection) Keeper(node *actors.Node) func() actor.Actor {
	return func() actor.Actor {
		k := &Keeper{node: node, box: node.NewBox(), in: in,
			active: map[string]*metrics.Gauge{}, total: map[string]*metrics.Counter{}}
		for _, kind := range Kinds {
			k.active[kind] = node.Metrics.NewGauge(metric.Name("chronik_faults_active", "kind", kind), nil)
			k.total[kind] = node.Metrics.NewCounter(metric.Name("chronik_faults_injected_total", "kind", kind))
		}
		return k
	}
}

// Receive dispatches messages to their methods.
func (k *Keeper) Receive(ctx actor.Context) {
	k.box.Receive(ctx)
	switch m := ctx.Message().(type) {
	case *message.AddFault:
		k.add(ctx, m)
	case *message.RemoveFaults:
		k.remove(ctx, m)
	case *message.ListFaults:
		out := &message.FaultsReply{Answered: message.Answered{Token: m.Token}}
		for _, f := range k.force {
			out.Faults = append(out.Faults, f.Fault)
		}
		m.Send(ctx, out)
	}
}

func (k *Keeper) find(id int) int {
	return slices.IndexFunc(k.force, func(f *inForce) bool { return f.ID == id })
}

func (k *Keeper) add(ctx actor.Context, m *message.AddFault) {
	out := &message.FaultsReply{Answered: message.Answered{Token: m.Token}}
	f := &inForce{Fault: m.Fault}
	if out.Why, out.Unknown = k.begin(ctx, f); out.Why == "" {
		k.last++
		f.ID, f.Began = k.last, k.node.Env.Clock.Now()
		f.Ends = f.Began.Add(time.Duration(f.For))
		k.force = append(k.force, f)
		k.shapeLinks()
		k.active[f.Kind].Inc()
		k.total[f.Kind].Inc()
		f.expiry = k.box.After(time.Duration(f.For), func() { k.finish(ctx, k.find(f.ID), "expired") })
		k.node.Env.Log.Warn("FAULT INJECTION: fault started",
			"fault", f.ID, "description", describe(&f.Fault), "duration", f.For.String())
		out.Faults = []message.Fault{f.Fault}
	}
	m.Send(ctx, out)
}

func (k *Keeper) remove(ctx actor.Context, m *message.RemoveFaults) {
	out := &message.FaultsReply{Answered: message.Answered{Token: m.Token}}
	if m.ID != 0 && k.find(m.ID) < 0 {
		out.Why, out.Unknown = fmt.Sprintf("fault %d does not exist", m.ID), true
	}
	for at := len(k.force) - 1; at >= 0; at-- {
		if f := k.force[at]; m.ID == 0 || f.ID == m.ID {
			out.Faults = append(out.Faults, f.Fault)
			k.finish(ctx, at, "removed")
		}
	}
	m.Send(ctx, out)
}

func (k *Keeper) finish(ctx actor.Context, at int, why string) {
	f := k.force[at]
	k.force = slices.Delete(k.force, at, at+1)
	f.expiry.Cancel()
	if f.end != nil {
		f.end(ctx)
	}
	k.shapeLinks()
	k.active[f.Kind].Dec()
	k.node.Env.Log.Warn("FAULT INJECTION: fault ended", "fault", f.ID, "description", describe(&f.Fault), "status", why)
}

// begin starts a fault, or returns why it cannot. unknown then says that what the fault refers to does not
// exist.
func (k *Keeper) begin(ctx actor.Context, f *inForce) (why string, unknown bool) {
	if len(k.force) >= maxFaults {
		return fmt.Sprintf("too many active faults (limit %d); remove some first", maxFaults), false
	}
	for _, x := range k.force {
		if covers(&x.Fault, &f.Fault) {
			return fmt.Sprintf("conflicts with active fault %d; remove it first", x.ID), false
		}
	}
	switch f.Kind {
	case PauseReplica:
		return k.pause(f)
	case DropLink, DelayLink:
		return k.knows(*f.Node), true
	case FailSync:
		f.end = k.disk(vfs.Fault{Op: vfs.OpSync, Err: syscall.EIO})
	case SlowSync:
		f.end = k.disk(vfs.Fault{Op: vfs.OpSync, Delay: time.Duration(f.Delay)})
	case SlowVolume:
		f.end = k.volume(vfs.Volume{Requests: f.Requests, Bytes: f.Bytes, Latency: time.Duration(f.Delay),
			JournalWrites: vfs.GP3.JournalWrites})
	case FillDisk:
		// The log's files are allocated already, and can be written up to their reserve. Everything else
		// needs space.
		end := k.disk(vfs.Fault{Op: vfs.OpAllocate, Err: syscall.ENOSPC}, vfs.Fault{Op: vfs.OpFree, Err: syscall.ENOSPC},
			vfs.Fault{Op: vfs.OpWrite, Name: "*.log", Err: syscall.ENOSPC}, vfs.Fault{Op: vfs.OpWrite, Name: "*.idx", Err: syscall.ENOSPC},
			vfs.Fault{Op: vfs.OpWrite, Name: "*.txn", Err: syscall.ENOSPC})
		ctx.Send(k.node.WAL, &message.FillDisk{Full: true})
		f.end = func(ctx actor.Context) {
			end(ctx)
			ctx.Send(k.node.WAL, &message.FillDisk{})
		}
	}
	return "", false
}

// covers reports whether a second fault has no effect beside an active one. The directions of a link count
// separately.
func covers(x, f *message.Fault) bool {
	return x.Kind == f.Kind && x.Partition == f.Partition && (f.Node == nil || *x.Node == *f.Node && (x.Direction == f.Direction || x.Direction == "both"))
}

func (k *Keeper) disk(rules ...vfs.Fault) (end func(actor.Context)) {
	var removes []func()
	for _, r := range rules {
		removes = append(removes, k.in.Disk.Add(r))
	}
	return func(actor.Context) {
		for _, remove := range removes {
			remove()
		}
	}
}

func (k *Keeper) volume(limits vfs.Volume) (end func(actor.Context)) {
	disk, clock := k.in.Disk, k.node.Env.Clock
	disk.UseDevice(vfs.NewDevice(limits, func(step vfs.Step) { disk.Sleep(step(clock.Monotonic())) }))
	return func(actor.Context) { disk.UseDevice(nil) }
}

// pause suspends the mailbox of a replica: the actor exists, but does nothing.
func (k *Keeper) pause(f *inForce) (why string, unknown bool) {
	name, index, err := split(f.Partition)
	if err != nil {
		return err.Error(), false
	}
	v := k.node.View
	p := v.Image().Topics[name].Partition(int32(index))
	if p == nil {
		return fmt.Sprintf("partition %s does not exist", f.Partition), true
	}
	pid := v.Replica(p.Group)
	if pid == nil {
		return fmt.Sprintf("node %d has no replica of %s; replicas: %s", v.NodeID, f.Partition, names(p.All())), true
	}
	registry := k.node.Runtime.System.ProcessRegistry
	process, ok := registry.Get(pid)
	if !ok {
		return fmt.Sprintf("the replica of %s is stopping", f.Partition), true
	}
	process.SendSystemMessage(pid, &actor.SuspendMailbox{})
	f.end = func(actor.Context) {
		if process, ok := registry.Get(pid); ok { // it may have been deleted meanwhile
			process.SendSystemMessage(pid, &actor.ResumeMailbox{})
		}
	}
	return "", false
}

// knows returns why there is no link to a node, or "".
func (k *Keeper) knows(n kafka.NodeID) string {
	v := k.node.View
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(v.Image().Nodes)), func(id kafka.NodeID) bool { return id == v.NodeID })
	switch {
	case len(others) == 0:
		return fmt.Sprintf("node %d has no peers", v.NodeID)
	case n == v.NodeID:
		return fmt.Sprintf("node %d is the local node; peers: %s", n, names(others))
	case !slices.Contains(others, n):
		return fmt.Sprintf("node %d does not exist; peers: %s", n, names(others))
	}
	return ""
}

// shapeLinks publishes what the active faults do to links.
func (k *Keeper) shapeLinks() {
	shapes := map[kafka.NodeID]peerlink.Shape{}
	for _, f := range k.force {
		if f.Node == nil {
			continue
		}
		s := shapes[*f.Node]
		for _, w := range []struct {
			way  *peerlink.Way
			name string
		}{{&s.To, "to"}, {&s.From, "from"}} {
			if f.Direction != w.name && f.Direction != "both" {
				continue
			}
			w.way.Drop = w.way.Drop || f.Kind == DropLink
			w.way.Delay = max(w.way.Delay, time.Duration(f.Delay))
		}
		shapes[*f.Node] = s
	}
	k.in.links.Store(&shapes)
}

// describe returns a fault as text for the log.
func describe(f *message.Fault) string {
	s := f.Kind
	if f.Partition != "" {
		s += " " + f.Partition
	}
	if f.Node != nil {
		way := map[string]string{"to": "to node %d", "from": "from node %d", "both": "to and from node %d"}[f.Direction]
		s += " " + fmt.Sprintf(way, *f.Node)
	}
	if f.Delay > 0 {
		s += " by " + f.Delay.String()
	}
	if f.Kind == SlowVolume {
		s += fmt.Sprintf(", %d requests and %d bytes per second", f.Requests, f.Bytes)
	}
	return s
}

func names(nodes []kafka.NodeID) string {
	out := make([]string, len(nodes))
	for i, n := range nodes {
		out[i] = fmt.Sprintf("node %d", n)
	}
	return strings.Join(out, ", ")
}
