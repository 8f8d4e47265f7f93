//go:build e2e

package actortest

import (
	"bytes"
	"errors"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/access/auth"
	"chronik/actors/actortest/suite"
	"chronik/actors/broker"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/provision"
	"chronik/wal"
	"chronik/wal/vfs/memfs"
)

// matrixFixture is a stopped cluster with its bucket. Cells damage copies of it: node 1, which bootstraps, or an object.
type matrixFixture struct {
	disks    []*memfs.Mem
	stored   map[string][]byte   // the files of node 1, and the objects
	versions map[string][][]byte // of these, oldest first
	age      time.Duration
	written  matrixData
	points   []matrixPoint
	// troubled says that the fixture has something to report without any damage.
	troubled bool
	// secured clusters are checked on disk only: the simulated network has no TLS for clients.
	secured bool
	// clustered starts a single node with raft-cluster.
	clustered bool
}

type matrixPoint struct {
	id string
	matrixData
}

var matrixFixtures = map[string]func(*testing.T) *matrixFixture{
	"single": func(t *testing.T) *matrixFixture { return fillMatrix(t, 1).finish() },
	// A cluster of one leaves to peers what a standalone node rebuilds at its start.
	"alone": func(t *testing.T) *matrixFixture {
		f := fillMatrix(t, 1).finish()
		f.clustered = true
		return f
	},
	"three": func(t *testing.T) *matrixFixture { return fillMatrix(t, 3).finish() },
	// Only nodes 1 and 2 have the later records.
	"two": func(t *testing.T) *matrixFixture {
		r := fillMatrix(t, 3)
		r.c.Nodes[2].Crash()
		r.c.RunFor(5 * time.Second)
		r.rounds(8)
		return r.finish()
	},
	// They are killed at the moment of an acknowledgement.
	"two-busy": func(t *testing.T) *matrixFixture {
		r := fillMatrix(t, 3)
		r.c.Nodes[2].Crash()
		r.c.RunFor(5 * time.Second)
		r.rounds(2)
		r.remember()
		r.write("plain", "last", 0, nil)
		return r.freeze()
	},
	// A drained file waits for the log to reuse it.
	"recycling": func(t *testing.T) *matrixFixture {
		r := fillMatrix(t, 1)
		r.Await("a drained file", func() bool {
			r.rounds(1)
			return r.has("data/segments/drained/*.data")
		})
		return r.freeze()
	},
	"secured-single": func(t *testing.T) *matrixFixture { return fillMatrix(t, 1).secure() },
	"secured":        func(t *testing.T) *matrixFixture { return fillMatrix(t, 3).secure() },
	"leftovers": func(t *testing.T) *matrixFixture {
		r := fillMatrix(t, 1)
		f := r.finish()
		for _, name := range []string{"data/metadata.snapshot", "data/segments/2/manifest"} {
			r.put(name+".new", f.versions[name][0])
		}
		r.put("data/segments/9.deleted/manifest", f.stored["data/segments/2/manifest"])
		r.put("data/segments/scrub", []byte("CHRONIKS"+string(make([]byte, 25))+"\x33\x50\xaf\xaf")) // between two passes
		r.put("data/id-taken", []byte("2"))
		r.put("data/lock", []byte{})
		r.put("transit/1/leftover", []byte("encrypted appends"))
		return r.freeze()
	},
	"repaired": func(t *testing.T) *matrixFixture {
		r := needingRepair(t)
		r.must(r.repair(r.victim(), false))
		return r.freeze()
	},
	"repairing": func(t *testing.T) *matrixFixture {
		r := needingRepair(t)
		interrupted := errors.New("interrupted")
		r.victim().Disk.Before = func(string, string) error {
			if r.has("data/set-aside-1/wal.witness") {
				return interrupted
			}
			return nil
		}
		if err := r.repair(r.victim(), false); !errors.Is(err, interrupted) {
			t.Fatalf("the repair was not interrupted: %v", err)
		}
		r.f.troubled = true
		return r.freeze()
	},
	"rejoining": func(t *testing.T) *matrixFixture { return rejoinUntil(t, "data/rejoining/metadata.snapshot") },
	"copying":   func(t *testing.T) *matrixFixture { return rejoinUntil(t, "data/segments/*/copy") },
	"rejoined":  func(t *testing.T) *matrixFixture { return rejoinUntil(t, "data/rolled-back-*/format.json") },
	"uploading": func(t *testing.T) *matrixFixture {
		r := fillMatrix(t, 1)
		r.rounds(1)
		var f matrixFixture
		r.c.Objects.Before = func(_ *Node, _ string, op objectstore.Operation, key string) error {
			if op == objectstore.OpPut && strings.Contains(key, "/catalog-") {
				f = *r.freeze()
			}
			return nil
		}
		r.TakePoint()
		return &f
	},
	// A point has failed after it saved progress.
	"suspended": func(t *testing.T) *matrixFixture {
		r := fillMatrix(t, 1)
		store, id := r.c.Objects.At(ObjectStoreURL), restorepoint.NewID(Epoch.Add(r.c.Now), 0)
		r.must(restorepoint.SaveProgress(t.Context(), store, id, make([]restorepoint.SavedPiece, 1)))
		r.must(restorepoint.Abandon(t.Context(), store, id))
		return r.freeze()
	},
	// A topic and a restore point are deleted, but not yet their objects.
	"deleting": func(t *testing.T) *matrixFixture {
		r := fillMatrix(t, 1)
		scratch := &tieredCluster{lossClients: r.lossClients}
		scratch.CreateTiered("scratch", 1)
		scratch.Fill("scratch", 3)
		id := r.TakePoint().ID
		r.c.Objects.Before = func(_ *Node, _ string, op objectstore.Operation, key string) error {
			if op == objectstore.OpDelete && (strings.HasPrefix(key, "segments/") || strings.Contains(key, "/data/")) {
				return objectstore.ErrDenied
			}
			return nil
		}
		r.RunBackupTask(message.BackupRequest{Op: message.BackupDelete, Point: id})
		r.victim().ask(t, message.CmdDeleteTopics, message.DeleteTopics{Topics: []message.TopicName{{Name: "scratch"}}})
		r.c.RunFor(10 * time.Second)
		return r.freeze()
	},
	"corrupt-point": func(t *testing.T) *matrixFixture {
		r := fillMatrix(t, 1)
		id := r.TakePoint().ID
		for _, key := range r.keys(ObjectStoreURL) {
			if strings.Contains(key, id+"/catalog-") {
				FlipStoredBit(t, r.c.Objects.At(ObjectStoreURL), key, 20)
			}
		}
		r.RunBackupTask(message.BackupRequest{Op: message.BackupVerify, Point: id})
		return r.freeze()
	},
	"fenced": func(t *testing.T) *matrixFixture {
		r := fillMatrix(t, 1)
		n, old := r.victim(), r.victim().Disk.Kill()
		r.c.RunFor(15 * time.Second)
		n.Crash()
		r.c.OnEvent, n.Disk, r.f.troubled = nil, old, true // the invariants do not allow a whole cluster to go back
		n.Start()
		r.c.AwaitProblem(t, health.PrefixFenced, ObjectStoreURL)
		r.c.RunFor(time.Second)
		return r.freeze()
	},
}

// needingRepair returns a stopped node whose tiered partition has lost its manifest.
func needingRepair(t *testing.T) *matrixRun {
	r := fillMatrix(t, 1)
	r.finish()
	r.put("data/segments/5/manifest", nil)
	return r
}

// rejoinUntil stops a cluster as soon as node 1, which rejoins it, has a certain file.
func rejoinUntil(t *testing.T, pattern string) *matrixFixture {
	r := fillMatrix(t, 3)
	r.victim().Crash()
	r.must(broker.RequestRejoin(r.victim().Disk, "data"))
	r.victim().Start()
	r.remember()
	if !r.c.RunUntil(time.Minute, func() bool { return r.has(pattern) }) {
		t.Fatalf("no %s; %v", pattern, r.c.Violation)
	}
	return r.freeze()
}

func newMatrixRun(t *testing.T, f *matrixFixture, seed uint64, nodes int, url string) *matrixRun {
	r := &matrixRun{lossClients: newRestoreCluster(t, seed, nodes, nil, url), f: f}
	k := &r.c.Knobs
	k.WAL.FileSize = 32 << 10
	k.WAL.FirstFile = 32 << 10
	k.WAL.LargeEntry = 200
	k.FlushBytes = 1 << 10
	k.KeepBytes = 1 << 10
	k.SnapshotEvery = 8
	k.SegmentMillis = "4000"
	for _, n := range r.c.Nodes {
		n.Skew, n.Settings.FileMetadata = f.age, true
		if f.clustered {
			n.Settings.Mode = config.RaftCluster
		}
		maps.Copy(n.Settings.Kafka, map[string]string{
			"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1", "audit.log.file": "audit.log",
			"log.scrub.interval.ms": "2000", "log.scrub.max.bytes.per.second": "1000000000",
			"backup.verify.interval.ms": "5000", "object.store.sweep.interval.ms": "3000"})
	}
	r.victim().rotten, r.victim().rolledBack = true, true
	return r
}

// fillMatrix returns a running cluster with records and two restore points.
func fillMatrix(t *testing.T, nodes int) *matrixRun {
	r := newMatrixRun(t, &matrixFixture{versions: map[string][][]byte{}}, suite.Seed(t), nodes, ObjectStoreURL)
	r.RestartAll()
	r.remember()
	r.createTopics()
	for range 2 {
		r.rounds(10)
		r.f.points = append(r.f.points, matrixPoint{r.TakePoint().ID, r.data.clone()})
	}
	return r
}

func (r *matrixRun) rounds(n int) {
	for range n {
		r.remember()
		r.writeRound()
	}
}

// finish writes records that no point has, and kills the nodes. A restart before the
// last ones leaves several log files in use.
func (r *matrixRun) finish() *matrixFixture {
	r.rounds(2)
	r.Await("a kept file that is not drained yet", func() bool {
		r.victim().Crash()
		r.victim().Start()
		r.rounds(2)
		r.c.RunFor(2500 * time.Millisecond)
		return r.has("data/wal/*.data")
	})
	for _, n := range r.c.Nodes {
		n.CrashKeeping(1)
	}
	return r.freeze()
}

func (r *matrixRun) freeze() *matrixFixture {
	f := r.f
	f.disks, f.stored, f.age, f.written = nil, r.contents(), r.c.Now, r.data.clone()
	for _, n := range r.c.Nodes {
		f.disks = append(f.disks, n.Disk.Kill())
	}
	return f
}

func (r *matrixRun) contents() map[string][]byte {
	all, disk := map[string][]byte{}, r.victim().Disk
	for _, name := range append(disk.Names(), r.keys(ObjectStoreURL)...) {
		storedKindOf(r.t, name)
		b, err := wal.ReadFile(disk, name)
		if !isLocalFile(name) {
			b, err = r.c.Objects.At(ObjectStoreURL).Get(r.t.Context(), name, 1<<30)
		}
		r.must(err)
		all[name] = append([]byte{}, b...)
	}
	return all
}

func (r *matrixRun) remember() {
	for name, b := range r.contents() {
		r.f.versions[name] = slices.CompactFunc(append(r.f.versions[name], b), bytes.Equal)
	}
}

// olderVersions returns what a file had before. Objects never change, so earlier ones of their kind stand in.
func (f *matrixFixture) olderVersions(t *testing.T, name string) [][]byte {
	older := slices.Clone(f.versions[name])
	for _, other := range slices.Sorted(maps.Keys(f.stored)) {
		if !isLocalFile(name) && other < name && storedKindOf(t, other) == storedKindOf(t, name) {
			older = append(older, f.stored[other])
		}
	}
	return slices.DeleteFunc(older, func(b []byte) bool { return bytes.Equal(b, f.stored[name]) })
}

func (r *matrixRun) has(pattern string) bool {
	return slices.ContainsFunc(r.victim().Disk.Names(), func(name string) bool {
		ok, _ := path.Match(pattern, name)
		return ok
	})
}

// put replaces a file of node 1 or an object; nil removes it.
func (r *matrixRun) put(name string, b []byte) {
	disk, store, dir := r.victim().Disk, r.c.Objects.At(ObjectStoreURL), path.Dir(name)
	switch {
	case isLocalFile(name) && b == nil:
		r.must(errors.Join(disk.RemoveAll(name), disk.SyncDir(dir)))
	case isLocalFile(name):
		r.must(errors.Join(disk.MkdirAll(dir), wal.ReplaceFile(disk, dir, path.Base(name), b)))
	case b == nil:
		r.must(store.Delete(r.t.Context(), name))
	default:
		r.must(store.Put(r.t.Context(), name, int64(len(b)), bytes.NewReader(b)))
	}
}

// secure takes the steps of `cluster secure`.
func (r *matrixRun) secure() *matrixFixture {
	certificate, key, err := provision.NewCA(r.Newest().ClusterID, Epoch)
	r.must(err)
	enable := message.EnableSecurity{Setup: provision.Setup{Certificate: certificate, Key: key, Administrator: "admin"}}
	for _, n := range r.c.Nodes {
		service, err := auth.Open(n.Handle.Node.Env, &n.Settings)
		r.must(err)
		for _, required := range []bool{false, true} {
			r.must(service.Enroll(auth.Enrollment{Secret: matrixSecret, Required: required}))
			r.remember()
		}
		enable.Nodes = append(enable.Nodes, kafka.NodeID(n.ID))
	}
	r.RestartAll()
	r.Await("security", func() bool {
		if r.victim().Handle.Node.Metadata() != nil {
			r.victim().ask(r.t, message.CmdEnableSecurity, enable)
		}
		return r.Newest().Security != nil
	})
	r.c.RunFor(2 * time.Second)
	r.f.secured = true
	return r.freeze()
}

const matrixSecret = "0123456789abcdef0123456789abcdef"
