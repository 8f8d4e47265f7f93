//go:build e2e

package actortest

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/access/auth"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/offline/repair"
	"chronik/wal"
	"chronik/wal/verify"
	"chronik/wal/vfs/memfs"
)

// matrixCell replaces a file or object, and starts the nodes in an order.
type matrixCell struct {
	name    string
	content []byte
	order   string
}

// matrixRun is a cluster with an operator who does only what its reports advise.
type matrixRun struct {
	*lossClients
	f    *matrixFixture
	cell matrixCell
	data matrixData

	remedies                           int
	offsetsLost, metadataLost, mayHang bool // as a repair has announced
	unreportedLoss                     bool // records were given up, and data_lost has not been seen yet
}

// matrixReport is a refusal to start, or a finding of `cluster doctor`.
type matrixReport struct {
	node *Node
	health.Condition
}

func (r *matrixRun) victim() *Node { return r.c.Nodes[0] }

func (r *matrixRun) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (c matrixCell) run(t *testing.T, f *matrixFixture, seed uint64) {
	t.Log(c.name)
	var r *matrixRun
	if c.order == restoreOrder {
		r = newMatrixRun(t, f, seed, 1, "s3://simulated/restored")
		r.victim().Settings.RestoreFrom, r.data, c.order = ObjectStoreURL, f.points[1].clone(), "1"
	} else {
		r = newMatrixRun(t, f, seed, len(f.disks), ObjectStoreURL)
		r.data = f.written.clone()
		for i, n := range r.c.Nodes {
			n.Disk = f.disks[i].Kill()
		}
	}
	for name, b := range f.stored {
		if !isLocalFile(name) {
			r.put(name, b)
		}
	}
	r.cell = c
	r.put(c.name, c.content)
	for i, id := range c.order {
		r.start(r.c.Nodes[id-'1'])
		r.c.RunFor(500 * time.Millisecond)
		if i == 1 { // a majority may elect leaders, and must not serve less than was acknowledged
			r.c.RunFor(6 * time.Second)
			r.unreadable()
		}
	}
	r.c.RunFor(3 * time.Second) // a pass of the scrubber
	if !isLocalFile(c.name) {
		r.c.RunFor(15 * time.Second) // the verification of both points
	}
	r.resolve()
	if !f.secured {
		r.writeRound()
	}
	r.offsetsLost, r.mayHang = false, false
	if !isLocalFile(c.name) {
		id := r.TakePoint().ID
		task := r.RunBackupTask(message.BackupRequest{Op: message.BackupVerify, Point: id})
		if task.Error != "" || len(task.Report.Problems) > 0 {
			t.Fatalf("a new restore point: %s %+v", task.Error, task.Report)
		}
	}
	if len(r.c.Nodes) == 1 {
		r.RestartAll()
	}
	r.resolve()
	r.checkDisk()
}

// start starts a node, and follows its refusals.
func (r *matrixRun) start(n *Node) {
	for r.must(r.c.Violation); !n.Alive(); {
		n.Start()
		err := errors.Unwrap(r.c.Violation)
		if err == nil {
			return
		}
		r.c.Violation = nil
		n.CrashKeeping(1)
		r.followError(n, err)
	}
}

func (r *matrixRun) followError(n *Node, err error) {
	r.follow(matrixReport{n, health.Condition{Problem: err.Error(), Advice: err.Error() + repair.Advice(err, n.Settings.Mode, n.Settings.DataDir)}})
}

func (r *matrixRun) reports() (all []matrixReport) {
	for _, n := range r.c.Nodes {
		if !n.Alive() {
			continue
		}
		h, kind := &n.Handle.Node.Health, health.Kind(0)
		if s := h.ObjectStore.Load(); s != nil && s.Problem != "" {
			all = append(all, matrixReport{n, health.Condition{Problem: s.Problem, Advice: s.Advice}})
		}
		for range h.Conditions.Counts() {
			for _, c := range h.Conditions.Of(kind) {
				all = append(all, matrixReport{n, c})
			}
			kind++
		}
	}
	return all
}

// resolve returns once everything is readable, replicated, and nothing is reported. The cluster gets some time to heal
// itself before each remedy.
func (r *matrixRun) resolve() {
	timeout := time.Duration(len(r.c.Nodes)) * 12 * time.Second
	for since := r.c.Now; ; r.c.RunFor(time.Second) {
		if r.mayHang {
			abortHanging("txn", r.try)
		}
		wrong := r.unreadable()
		r.must(r.c.Violation)
		r.unreportedLoss = r.unreportedLoss && len(r.victim().Handle.Node.Health.Conditions.Of(health.DataLost)) == 0
		if r.unreportedLoss {
			wrong = append(wrong, "records were given up without a finding")
		}
		if why := (&Wiper{w: &Workload{c: r.c}}).Redundant(); why != "" {
			wrong = append(wrong, why)
		}
		reports := slices.DeleteFunc(r.reports(), func(x matrixReport) bool {
			aside := slices.ContainsFunc(x.Remedies, func(step remedy.Remedy) bool {
				exports := step.Is(remedy.Export) && step.Args[0] == x.Subject
				resumes := step.Is(remedy.ResumeRetention) && step.Args[1] == x.Subject
				return exports || resumes || step.Is(remedy.AcknowledgeLoss)
			})
			if aside && len(wrong) == 0 && x.node == r.victim() {
				r.put(x.Subject, nil)
			}
			return aside
		})
		named := slices.IndexFunc(reports, r.namesDamage)
		switch {
		case len(wrong)+len(reports) == 0:
			return
		case named >= 0 && r.c.Now-since > timeout:
			r.follow(reports[named])
			r.start(reports[named].node)
			r.c.RunFor(3 * time.Second)
			since = r.c.Now
		case r.c.Now-since > 90*time.Second:
			r.t.Fatalf("no report names the damage: %q; %v", wrong, reports)
		}
	}
}

// namesDamage accepts the file, or the log, partition or restore point that it is part of.
func (r *matrixRun) namesDamage(x matrixReport) bool {
	name := r.cell.name
	names := []string{path.Base(name)}
	switch storedKindOf(r.t, name) {
	case "wal", "journal", "manifest", "repair-stage", "rejoining":
		names = append(names, strings.TrimPrefix(path.Dir(name), "data/"))
	case "log", "idx", "ref", "compacted":
		names = append(names, strings.TrimSuffix(name, path.Ext(name)))
	}
	return r.f.troubled || (r.metadataLost && strings.Contains(x.Advice, "take-over-store")) ||
		slices.ContainsFunc(names, func(s string) bool { return strings.Contains(x.Problem, s) })
}

// follow does what a report advises. A file is put back only if there is no other advice.
func (r *matrixRun) follow(x matrixReport) {
	r.t.Logf("%v: node %d: %s", r.c.Now, x.node.ID, x.Problem)
	r.remedies++
	name, says := r.cell.name, func(s string) bool { return strings.Contains(x.Advice, s) }
	switch {
	case !r.namesDamage(x):
		r.t.Fatal("the report does not name the damage")
	case r.remedies > 5:
		r.t.Fatalf("the remedy does not work: %s", x.Advice)
	case says("start this node with an empty one") && len(r.c.Nodes) > 1 && r.c.Seed%2 == 0:
		x.node.Disk = memfs.NewMem()
		if r.f.secured && says("CHRONIK_CLUSTER_SECRET") {
			x.node.Settings.ClusterSecret = matrixSecret
		}
	case says(remedy.PreviewRepair.With(x.node.Settings.DataDir).String()):
		x.node.CrashKeeping(1)
		err := r.repair(x.node, false)
		if errors.Is(err, repair.ErrUnsecured) && strings.Contains(err.Error(), "start it as usual") {
			err = r.repair(x.node, true)
		}
		r.must(err)
	case says("--restore-at ID"):
		x.node.Settings.RestorePoint, r.data = r.f.points[0].id, r.f.points[0].clone()
	case says("take-over-store"):
		(&tieredCluster{lossClients: r.lossClients}).AlterFence(message.FenceTakeOver)
	case says("create the missing object here"):
		r.put(name, []byte("anything"))
	case says("backup delete "+path.Base(name)) && !says("backup create"):
		r.RunBackupTask(message.BackupRequest{Op: message.BackupDelete, Point: path.Base(name)})
	case x.Subject != "" && says("backup delete "+x.Subject) && strings.HasPrefix(name, "backups/"):
		r.TakePoint()
		r.RunBackupTask(message.BackupRequest{Op: message.BackupDelete, Point: x.Subject})
	case says("put back what `chronik-server backup verify"):
		r.put(name, r.f.stored[name])
		r.RunBackupTask(message.BackupRequest{Op: message.BackupVerify, Point: x.Subject})
	case says("put the object back"), says(" back from an older version"),
		says("copy it from another node or from a backup"):
		r.put(name, r.f.stored[name])
	default:
		r.t.Fatalf("no remedy in %q", x.Advice)
	}
}

// repair runs `repair --accept-data-loss`. Only a single node may lose anything by it.
func (r *matrixRun) repair(n *Node, acceptUnsecured bool) error {
	plan, err := repair.Open(repair.Options{FS: n.Disk, Dir: "data", Rand: r.c.Rand, WAL: r.c.Knobs.WAL,
		AcceptUnsecured: acceptUnsecured})
	if err != nil {
		return err
	}
	r.t.Log(plan.Report())
	if plan.Needed {
		_, err = plan.Apply()
	}
	if len(r.c.Nodes) == 1 {
		Watch(r.c) // a rebuilt log has other indexes
		r.mayHang = r.mayHang || strings.Contains(plan.Report(), "the command that aborts it")
		r.metadataLost = r.metadataLost || plan.MetadataLost
		for _, x := range plan.Partitions {
			for _, lost := range x.Lost {
				r.giveUp(x.Name, lost)
			}
			if x.OpenEnded {
				r.giveUp(x.Name, verify.Range{From: x.End, To: math.MaxInt64})
			}
		}
	}
	return errors.Join(err, plan.Close())
}

// checkDisk makes sure that node 1 itself has every record again, and that no damage is left unreported.
func (r *matrixRun) checkDisk() {
	n := r.victim()
	for _, name := range append(n.Disk.Names(), r.keys(ObjectStoreURL)...) {
		storedKindOf(r.t, name)
	}
	if r.f.secured {
		service, err := auth.Open(n.Handle.Node.Env, &n.Settings)
		r.must(err)
		if !service.Guarded() || (len(r.c.Nodes) > 1 && cmp.Or(n.Settings.ClusterSecret, service.Enrollment().Secret) != matrixSecret) {
			r.t.Fatalf("the node runs with %+v", service.Enrollment())
		}
	}
	n.rotten = false
	held := r.c.Disks.read(n, func(wal.GroupID) bool { return true })
	r.must(r.c.Violation)
	for _, x := range r.data.records {
		if x.topic == "tiered" { // consumers have read these from the store
			continue
		}
		got := held.records[r.Newest().Topics[x.topic].Partitions[0].Group][x.offset].value
		if !x.optional && got != fmt.Sprint(x.key, "=", x.value) {
			r.t.Fatalf("%s, offset %d: the disk has %.30q", x.topic, x.offset, got)
		}
	}
}
