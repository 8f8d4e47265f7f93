//go:build e2e

package actortest

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/offline/repair"
	"chronik/protocol/batch"
	"chronik/wal"
	"chronik/wal/verify"
	"chronik/wal/vfs"
	"chronik/wal/vfs/memfs"
)

// repairRun is a cluster with records in partition t-0, whose first node is stopped.
type repairRun struct {
	*lossClients
	n     *Node
	older *memfs.Mem
}

func newRepairRun(t *testing.T, nodes int) *repairRun {
	c := NewCluster(1, nodes)
	c.Knobs.WAL.FileSize = 32 << 10
	c.Knobs.WAL.FirstFile = 32 << 10
	c.Knobs.SnapshotEvery = 2
	c.Knobs.FlushBytes = 2 << 10
	for _, n := range c.Nodes {
		n.Settings.Kafka["log.roll.ms"] = "3000"
		n.Start()
	}
	r := &repairRun{lossClients: &lossClients{Scene: newScene(t, c, "admin")}, n: c.Nodes[0]}
	r.client.CreateTopic("t", 1, int16(nodes), func() { r.produce(c.NewClient("producer"), 0) })
	r.Await("records", func() bool { return len(r.acks) >= 80 })
	r.older = r.n.Disk.Kill()
	r.Await("more records", func() bool { return len(r.acks) >= 200 })
	r.paused = true
	c.RunFor(2 * time.Second)
	r.n.CrashKeeping(1)
	return r
}

func (r *repairRun) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *repairRun) files(pattern string) (found []string) {
	names, _ := r.n.Disk.List(path.Dir("data/" + pattern))
	for _, name := range names {
		if ok, _ := path.Match(path.Base(pattern), name); ok {
			found = append(found, path.Join("data", path.Dir(pattern), name))
		}
	}
	if len(found) == 0 {
		r.t.Fatalf("no file matches %s", pattern)
	}
	return found
}

func (r *repairRun) newestLog() string { return r.newestOf("data/wal") }

func (r *repairRun) newestOf(dir string) string {
	log, err := wal.Read(r.n.Disk, dir, wal.Owner{}, nil)
	r.must(err)
	return slices.MaxFunc(log.Files, func(a, b wal.FileReport) int { return int(a.Generation - b.Generation) }).Name
}

func (r *repairRun) remove(names ...string) {
	for _, name := range names {
		r.must(errors.Join(r.n.Disk.RemoveAll(name), r.n.Disk.SyncDir(path.Dir(name))))
	}
}

// rewrite replaces a file by its version on a disk, with a range of zeros.
func (r *repairRun) rewrite(disk *memfs.Mem, name string, from, to int) {
	b, err := wal.ReadFile(disk, name)
	clear(b[from:to])
	r.must(errors.Join(err, wal.ReplaceFile(r.n.Disk, path.Dir(name), path.Base(name), b)))
}

// repair repairs a disk, and calls before at each operation that changes it.
func (r *repairRun) repair(disk *memfs.Mem, before func()) *repair.Plan {
	disk.Before = func(op, name string) error { return fmt.Errorf("planning has changed the disk: %s %s", op, name) }
	plan, err := repair.Open(repair.Options{FS: disk, Dir: "data", Rand: r.c.Rand, WAL: r.c.Knobs.WAL})
	r.must(err)
	disk.Before = func(string, string) error { before(); return nil }
	if plan.Needed {
		_, err = plan.Apply()
	}
	disk.Before = nil
	r.must(errors.Join(err, plan.Close()))
	return plan
}

func (r *repairRun) export(disk *memfs.Mem) (records int, problems []verify.Problem) {
	var out strings.Builder
	report, err := verify.Export(disk, "data", "t-0", nil, nil, &out)
	r.must(err)
	return strings.Count(out.String(), "\n"), report.Problems
}

func (r *repairRun) fetchAll() map[int64]string {
	values, req := map[int64]string{}, kmsg.NewPtrFetchRequest()
	req.Version = 11
	req.MaxBytes = 1 << 24
	req.SessionEpoch = -1
	req.Topics = []kmsg.FetchRequestTopic{{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{
		{PartitionMaxBytes: 1 << 24, CurrentLeaderEpoch: -1}}}}
	next := &req.Topics[0].Partitions[0].FetchOffset
	r.Ask(func() string { id, _ := r.leader(0); return KafkaAddr(id) }, req, func(resp kmsg.Response) bool {
		p := resp.(*kmsg.FetchResponse).Topics[0].Partitions[0]
		for h, raw := range batch.Split(p.RecordBatches) {
			for record := range batch.Records(raw) {
				if !h.Control() {
					values[int64(record.Offset)] = string(record.Value)
				}
			}
			*next = int64(h.NextOffset())
		}
		return p.ErrorCode == 0 && *next >= p.HighWatermark
	})
	return values
}

// After a repair, a single node serves exactly the records that the plan did not give up, and takes new ones.
func TestRepairKeepsWhatIsIntact(t *testing.T) {
	suite.Require(t, suite.Integration)
	for name, c := range map[string]struct {
		mostLost int
		damage   func(*repairRun)
	}{
		"bit in the log":  {0, func(r *repairRun) { r.n.Disk.Flip(r.newestLog(), 4096+40, 4) }},
		"bit in snapshot": {0, func(r *repairRun) { r.n.Disk.Flip("data/metadata.snapshot", 99, 4) }},
		"bit in journal":  {0, func(r *repairRun) { r.n.Disk.Flip(r.newestOf("data/segments/journal"), 4096+40, 4) }},
		"journal":         {0, func(r *repairRun) { r.remove(r.files("segments/journal")...) }},
		"zeroed header":   {0, func(r *repairRun) { r.rewrite(r.n.Disk, r.newestLog(), 0, 512) }},
		"zeroed head":     {0, func(r *repairRun) { r.rewrite(r.n.Disk, r.newestLog(), 4608, 4608+32) }},
		"zeroed frame":    {2, func(r *repairRun) { r.rewrite(r.n.Disk, r.newestLog(), 4096, 5120) }},
		"newest file":     {60, func(r *repairRun) { r.remove(r.newestLog()) }},
		"all files":       {120, func(r *repairRun) { r.remove(r.files("wal/*.wal")...) }},
		"kept file":       {60, func(r *repairRun) { r.remove(r.files("wal/*.data")[1]) }},
		"wal":             {201, func(r *repairRun) { r.remove("data/wal") }},
		"segments":        {0, func(r *repairRun) { r.remove("data/segments") }},
		"manifest":        {0, func(r *repairRun) { r.remove("data/segments/2/manifest") }},
		"old manifest":    {0, func(r *repairRun) { r.rewrite(r.older, "data/segments/2/manifest", 0, 0) }},
		"references":      {0, func(r *repairRun) { r.remove(r.files("segments/2/*.ref")...) }},
		"format":          {0, func(r *repairRun) { r.remove("data/format.json") }},
		"snapshot":        {0, func(r *repairRun) { r.remove("data/metadata.snapshot") }},
		"all metadata":    {60, func(r *repairRun) { r.remove("data/metadata.snapshot", r.files("wal/*.data")[0]) }},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRepairRun(t, 1)
			r.n.rotten = true
			c.damage(r)
			exported, _ := r.export(r.n.Disk)
			plan, acked := r.repair(r.n.Disk, func() {}), len(r.acks)
			if again := r.repair(r.n.Disk, func() {}); !plan.Needed || len(again.Problems) > 0 {
				t.Fatalf("%s\nand then\n%s", plan.Report(), again.Report())
			}
			r.n.Start()
			r.paused = false
			r.Await("new records", func() bool { return len(r.acks) > acked+60 })
			acks := r.acks
			x := plan.Partitions[0]
			lost := 0
			values := r.fetchAll()
			for i, a := range acks {
				givenUp := i < acked && ((x.OpenEnded && a.offset >= x.End) ||
					slices.ContainsFunc(x.Lost, func(l verify.Range) bool { return l.From <= a.offset && a.offset < l.To }))
				if givenUp == (values[a.offset] == a.value) {
					t.Fatalf("offset %d, given up: %v\n%s", a.offset, givenUp, plan.Report())
				} else if givenUp {
					lost++
				}
			}
			if lost > c.mostLost || exported != acked-lost {
				t.Errorf("%d of %d lost, %d exported\n%s", lost, acked, exported, plan.Report())
			}
			if lost > 0 && len(r.n.Handle.Node.Health.Conditions.Of(health.DataLost)) != 1 {
				t.Error("the loss is not reported")
			}
			r.n.Crash()
			if _, problems := r.export(r.n.Disk); len(problems) > 0 {
				t.Error(problems)
			}
		})
	}
}

func TestRepairedPartitionCanBeReplicated(t *testing.T) {
	r := newRepairRun(t, 1)
	r.remove(r.files("wal/*.data")[1])
	r.n.rotten = true
	r.repair(r.n.Disk, func() {})
	r.n.Start()
	want := r.fetchAll()
	other := &Node{ID: 2, Disk: memfs.NewMem(), Settings: NewCluster(1, 2).Nodes[1].Settings, cluster: r.c, world: r.c.World, net: r.c.Net}
	other.Settings.Peers, other.Settings.Join = nil, r.n.Settings.RaftAddr
	r.c.Nodes = append(r.c.Nodes, other)
	other.Start()
	r.Await("the second node", func() bool { return len(other.View().Image().Nodes) == 2 })
	r.n.ask(t, message.CmdReassign, message.Reassign{Topics: []message.ReassignTopic{{Name: "t",
		Partitions: []message.ReassignPartition{{Replicas: []int32{2}}}}}})
	r.Await("the move", func() bool { id, _ := r.leader(0); return id == 2 })
	if got := r.fetchAll(); !maps.Equal(got, want) {
		t.Fatalf("%d of %d records", len(got), len(want))
	}
}

func TestRepairSurvivesCrashes(t *testing.T) {
	suite.Require(t, suite.Integration)
	r := newRepairRun(t, 1)
	r.remove(r.newestLog(), "data/segments/2/manifest")
	want, _ := r.export(r.n.Disk)
	r.repair(r.n.Disk, func() {
		disk := r.n.Disk.Crash(r.c.Rand, 0.5)
		r.repair(disk, func() {})
		if got, problems := r.export(disk); got != want || len(problems) > 0 {
			t.Fatalf("%d of %d records: %v", got, want, problems)
		}
	})
}

// Two nodes acknowledge records, and one of them loses its newest file. It must not form a majority with the third.
func TestRepairedMemberDoesNotVote(t *testing.T) {
	r := newRepairRun(t, 3)
	behind, intact := r.n, r.c.Nodes[1]
	r.n, r.paused = r.c.Nodes[2], false
	r.Await("records on two nodes", func() bool { return len(r.acks) > 230 })
	r.paused = true
	intact.Crash()
	r.n.Crash()
	r.remove(r.newestLog())
	r.n.logRotten, r.n.rolledBack = true, true
	r.n.Start()
	if r.n.Alive() {
		t.Fatal("the node starts without its newest file")
	}
	r.repair(r.n.Disk, func() {})
	r.n.Start()
	behind.Start()
	r.c.RunFor(10 * time.Second)
	if id, _ := r.leader(0); id != 0 {
		t.Fatalf("node %d leads", id)
	}
	intact.Start()
	r.Await("full redundancy", func() bool { return (&Wiper{w: &Workload{c: r.c}}).Redundant() == "" })
	values := r.fetchAll()
	for _, a := range r.acks {
		if values[a.offset] != a.value {
			t.Fatalf("offset %d is lost", a.offset)
		}
	}
}

func TestUnexplainedSegmentsAreSetAside(t *testing.T) {
	r := newRepairRun(t, 1)
	r.must(r.n.Disk.MkdirAll("data/segments/3"))
	for _, name := range r.files("segments/2/*") {
		r.must(r.n.Disk.Link(name, "data/segments/3/"+path.Base(name)))
	}
	want := len(r.files("segments/3/*"))
	r.n.Start()
	conditions := &r.n.Handle.Node.Health.Conditions
	if got := r.files("set-aside-1/segments/3/*"); len(got) != want || len(conditions.Of(health.DataSetAside)) != 1 {
		t.Fatal(got, conditions.Of(health.DataSetAside))
	}
	r.remove("data/set-aside-1")
	r.Await("the condition to end", func() bool { return len(conditions.Of(health.DataSetAside)) == 0 })
}

func TestOutdatedIdentityOrSnapshotIsRefused(t *testing.T) {
	for name, damage := range map[string]func(*repairRun){
		"blank format": func(r *repairRun) {
			d, err := wal.OpenDir(r.n.Disk, "data", 1, wal.DirectoryID{})
			r.must(err)
			r.must(errors.Join(d.Save(wal.Format{Version: 1, Directory: d.Format.Directory, NodeID: 1}), d.Close()))
		},
		"old snapshot": func(r *repairRun) {
			r.n.Start()
			r.client.CreateTopic("u", 1, 1, func() {})
			r.c.RunFor(5 * time.Second)
			r.n.Crash()
			r.rewrite(r.older, "data/metadata.snapshot", 0, 0)
		},
	} {
		r := newRepairRun(t, 1)
		damage(r)
		r.n.logRotten = true
		r.n.Start()
		if r.n.Alive() {
			t.Fatalf("%s: the node starts", name)
		}
		plan := r.repair(r.n.Disk, func() {})
		r.n.Start()
		if got := len(r.fetchAll()); got != len(r.acks) || plan.Loses() {
			t.Errorf("%s: %d of %d records\n%s", name, got, len(r.acks), plan.Report())
		}
	}
}

func TestRepairOnAFailingDiskSaysWhatToDo(t *testing.T) {
	r := newRepairRun(t, 1)
	disk := vfs.NewFaults(r.n.Disk)
	disk.Add(vfs.Fault{Op: vfs.OpRead, Name: "*.wal", Err: syscall.EIO})
	if _, err := repair.Open(repair.Options{FS: disk, Dir: "data"}); err == nil || !strings.Contains(err.Error(), "ddrescue") {
		t.Error(err)
	}
}
