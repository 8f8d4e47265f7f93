package repair

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"chronik/actors/cluster"
	"chronik/actors/metadata"
	"chronik/actors/replica"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/verify"
	"chronik/wal/vfs"
)

// Options of a repair.
type Options struct {
	FS       vfs.FS
	Dir      string
	Rand     *rand.Rand
	Progress verify.Progress
	WAL      wal.Options // overrides sizes, for tests
	// AcceptUnsecured allows a repair that may undo `cluster secure`.
	AcceptUnsecured bool
}

// Plan is what a repair would keep and lose.
type Plan struct {
	Format     wal.Format
	Problems   []string
	Partitions []*Partition // all that this directory has a replica of
	// Needed is set if Apply has work to do. Interrupted is set if that work is to complete an earlier repair.
	Needed, Interrupted bool
	// Rejoin says that the node must be admitted again as a new member.
	Rejoin bool
	// AssumesAlone says that the node will be a cluster of one, although the lost metadata may list other members.
	AssumesAlone bool
	// MetadataLost says that changes of topics, configs, users or ACLs may be lost.
	MetadataLost bool
	Recreated    []string // topics whose configs are lost

	o        Options
	lock     io.Closer
	found    *verify.Salvaged
	image    *cluster.Image
	snapshot []byte
	meta     *wal.GroupState
	lossy    bool          // the log or the snapshot has lost something
	orphans  []wal.GroupID // stored groups that the metadata do not assign to this directory
}

// Open examines a directory and plans its repair. Errors include vfs.ErrLocked and wal.ErrUnknownVersion.
func Open(o Options) (*Plan, error) {
	p := &Plan{o: o}
	var err error
	p.Format, p.lock, err = wal.InspectDir(o.FS, o.Dir)
	if p.lock == nil {
		return nil, err
	}
	if corrupt := (*wal.CorruptionError)(nil); errors.As(err, &corrupt) {
		err = nil // identify reports it
	}
	p.Interrupted = wal.Repairing(o.FS, o.Dir)
	if p.Interrupted {
		p.Needed = true
	} else if err == nil {
		err = p.examine()
	}
	if errors.Is(err, syscall.EIO) {
		err = fmt.Errorf("%w. %s", err, rescueHint)
	}
	if err != nil {
		return nil, errors.Join(err, p.Close())
	}
	return p, nil
}

// Close releases the directory.
func (p *Plan) Close() error { return p.lock.Close() }

func (p *Plan) problem(file, what string) {
	p.Problems, p.Needed = append(p.Problems, path.Join(p.o.Dir, file)+": "+what), true
}

func (p *Plan) examine() (err error) {
	if p.found, err = verify.Salvage(p.o.FS, p.o.Dir, p.Format, p.o.Progress); err != nil {
		return err
	}
	if err := p.found.Search(0); err != nil {
		return err
	}
	p.Problems = slices.Concat(p.found.Log.Gaps, p.found.Journal.Gaps)
	p.Needed, p.lossy = p.found.Log.Refusal != nil || p.found.Journal.Refusal != nil, len(p.found.Log.Gaps) > 0
	if err := p.planMetadata(); err != nil {
		return err
	}
	for _, x := range p.found.Problems {
		p.Problems = append(p.Problems, x.String())
	}
	return p.planPartitions()
}

// readMetadata salvages the snapshot and the entries after it, and with their help the directory's identity.
func (p *Plan) readMetadata() (*metadata.Salvaged, error) {
	snapshot, intact, err := metadata.SalvageSnapshot(vfs.ReadOnly(p.o.FS), p.o.Dir)
	if err != nil {
		return nil, err
	}
	f := p.Format
	if known, err := metadata.Peek(snapshot); err == nil && f.ClusterID != "" && known.ClusterID != f.ClusterID {
		snapshot, intact = nil, false
	}
	if !intact {
		p.problem(metadata.SnapshotName, "missing, corrupt, or from another cluster")
	}
	if snapshot == nil {
		if f.ClusterID == "" {
			return nil, fmt.Errorf("neither format.json nor %s names a cluster; start with an empty directory",
				metadata.SnapshotName)
		}
		p.lossy, p.MetadataLost = true, true
		snapshot = metadata.InitialSnapshot(f.ClusterID, []*cluster.Node{{ID: kafka.NodeID(f.NodeID),
			Replica: f.Replica, Directory: f.Directory, Supports: cluster.OwnSupport()}})
	}
	m, err := metadata.Salvage(snapshot, p.found.Metadata)
	if err != nil {
		return nil, err
	}
	p.snapshot, p.image = snapshot, m.Image
	return m, p.identify()
}

// identify finds this directory among the members.
func (p *Plan) identify() error {
	for _, id := range []wal.DirectoryID{p.found.Log.Directory, p.Format.Directory} {
		for _, n := range p.image.Nodes {
			if n.Directory != id {
				continue
			}
			f := wal.Format{Version: wal.DirVersion, Directory: id, NodeID: int32(n.ID), ClusterID: p.image.ClusterID,
				Replica: n.Replica}
			if f != p.Format {
				p.problem("format.json", "missing, corrupt or outdated")
			}
			p.Format = f
			return nil
		}
	}
	return errors.New("the metadata do not list this directory as a member; move it aside and start with an empty one")
}

// producerIDSpread bounds a random skip of producer ids. Lost metadata may have recorded an earlier repair, recovery or
// restore, so the fixed skip alone would lead to the same ids again.
const producerIDSpread = 1 << 48

func (p *Plan) planMetadata() error {
	m, err := p.readMetadata()
	if err != nil {
		return err
	}
	if !p.lossy && p.metadataMatch() {
		return nil
	}
	log := cmp.Or(p.found.Log.Groups[wal.MetaGroup], &wal.StoredGroup{})
	known := wal.Position{Index: max(log.Base.Index, log.HardState.Commit), Term: log.HardState.Term}
	p.lossy, p.Rejoin = true, len(p.image.Nodes) > 1
	births := p.births()
	for _, b := range append(slices.Clip(births), *cmp.Or(log.Birth, &wal.Birth{})) { // the lost entries may have added members
		p.Rejoin = p.Rejoin || slices.ContainsFunc(b.Voters, func(v wal.ReplicaID) bool {
			return v.Registration() != p.Format.Replica && v.Registration() >= p.image.RecoveredBelow && len(p.image.Retired) == 0
		})
	}
	p.Recreated = m.RecreatePartitions(births, p.image.NodeByReplica(p.Format.Replica), func(b wal.Birth) kafka.TopicID {
		return p.topicID(m, b, births)
	})
	p.keepTiering()
	entriesLost := m.Skipped || m.Last.Index < known.Index || len(p.Recreated) > 0 || !p.found.Log.EndKnown(wal.MetaGroup)
	snapshotLost, hadPeerPort := p.MetadataLost, p.image.NodeByReplica(p.Format.Replica).PeerAddr != ""
	p.AssumesAlone = !p.Rejoin && entriesLost && (snapshotLost || hadPeerPort)
	p.MetadataLost = snapshotLost || entriesLost
	if p.MetadataLost {
		p.image.NextProducer += kafka.ProducerID(p.o.Rand.Int64N(producerIDSpread))
	}
	p.snapshot, known = m.Snapshot(known)
	p.meta = &wal.GroupState{Base: known, HardState: wal.HardState{Term: known.Term, Commit: known.Index},
		Birth: cmp.Or(log.Birth, &wal.Birth{Group: wal.MetaGroup, Name: "__meta-0", Voters: p.image.MetaVoters})}
	return nil
}

// metadataMatch runs the startup consistency checks on a log without gaps, and reports whether they pass.
func (p *Plan) metadataMatch() bool {
	logs := p.storedLogs()
	im, err := metadata.CheckStored(p.o.Dir, p.Format, p.snapshot, logs)
	if err != nil {
		p.Problems, p.Needed = append(p.Problems, err.Error()), true
		return false
	}
	for _, g := range slices.Sorted(maps.Keys(p.found.Replicas)) {
		r, x := p.found.Replicas[g], im.ByGroup[g].Partition
		needsBirth := x != nil && x.Seed == nil && x.ReplicaOf(p.Format.Replica) != 0
		if needsBirth && r.Log.Birth == nil && !p.found.Log.Dropped[g] {
			p.problem("wal", fmt.Sprintf("a file is missing: group %d has data, but no birth", g))
			return false
		}
	}
	p.image = im
	return true
}

// storedLogs returns the groups of a log without gaps.
func (p *Plan) storedLogs() map[wal.GroupID]*wal.GroupState {
	logs := map[wal.GroupID]*wal.GroupState{}
	for id, g := range p.found.Log.Groups {
		logs[id], _ = g.State() // an error would be a gap
	}
	return logs
}

// births returns the creation record of each stored replica, ordered by group. A lost record is reconstructed from the
// manifest, which provides only the name.
func (p *Plan) births() (all []wal.Birth) {
	for _, g := range slices.Sorted(maps.Keys(p.found.Replicas)) {
		r, b := p.found.Replicas[g], wal.Birth{Group: g}
		index, err := strconv.ParseInt(r.Name[strings.LastIndexByte(r.Name, '-')+1:], 10, 32)
		if r.Log.Birth != nil {
			b = *r.Log.Birth
		} else if err == nil && !p.found.Log.Dropped[g] {
			b.Name, b.Partition = r.Name, int32(index)
		} else if !p.found.Log.Dropped[g] && r.HasBatches() {
			b.Name = verify.FallbackName(g)
		}
		all = append(all, b)
	}
	return all
}

// topicID returns the id for a topic whose first stored partition has lost its creation record. Its objects and its other
// partitions belong to the old id, so a new one is the last resort.
func (p *Plan) topicID(m *metadata.Salvaged, first wal.Birth, births []wal.Birth) kafka.TopicID {
	prefix, previous := strings.TrimRight(first.Name, "0123456789"), int32(-1)
	for _, b := range births {
		if b.Group < first.Group || b.Name != fmt.Sprint(prefix, b.Partition) {
			continue
		}
		if b.Partition <= previous { // a later topic has reused the name
			break
		}
		previous = b.Partition
		r := p.found.Replicas[b.Group]
		if id := cmp.Or(kafka.TopicID(b.Topic), replica.UploadedAs(b.Group, r.Segments.Checkpoint, r.Commands())); m.Unused(id) {
			return id
		}
	}
	id := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, p.o.Rand.Uint64()), p.o.Rand.Uint64())
	return kafka.Undashed([16]byte(id))
}
