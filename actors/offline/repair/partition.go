package repair

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"chronik/actors/cluster"
	"chronik/actors/replica"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/verify"
)

// Guess is a range of intact records whose transaction has an unknown outcome.
type Guess struct {
	verify.Range
	Producer kafka.ProducerID
}

// Partition is the repair plan for one replica.
type Partition struct {
	Name      string
	Replicas  int
	Corrupt   bool
	Rebuilt   bool // if it is corrupt and not rebuilt, the running node repairs it from another replica
	Tiered    bool
	Lost      []verify.Range
	End       int64
	OpenEnded bool // records from End on may be lost
	Guessed   []Guess

	topic   string
	mirror  *cluster.Mirror
	delayMs int64
	markers []marker // to write, in order
	found   *verify.Replica
	birth   wal.Birth
	voters  []wal.ReplicaID
	term    wal.Term
	state   *replica.Rebuilt
}

// keepTiering turns tiering on for the recreated topics that have records in the object store.
func (p *Plan) keepTiering() {
	for g, r := range p.found.Replicas {
		if t := p.image.ByGroup[g].Topic; t != nil && slices.Contains(p.Recreated, t.Name) && replica.WasTiered(r.Segments.Checkpoint) {
			t.Configs["remote.storage.enable"] = "true"
		}
	}
}

func (p *Plan) planPartitions() error {
	for g, ref := range p.image.ByGroup {
		if p.lossy && ref.Partition.ReplicaOf(p.Format.Replica) != 0 {
			p.found.Replica(g)
		}
	}
	for _, g := range slices.Sorted(maps.Keys(p.found.Replicas)) {
		r := p.found.Replicas[g]
		t := p.image.ByGroup[g].Topic
		x := p.image.ByGroup[g].Partition
		if x == nil || x.ReplicaOf(p.Format.Replica) == 0 {
			if p.lossy { // otherwise the node handles the group at startup
				p.orphans = append(p.orphans, g)
			}
			continue
		}
		self, name := x.ReplicaOf(p.Format.Replica), fmt.Sprintf("%s-%d", t.Name, x.Index)
		row := &Partition{Name: name, topic: t.Name, Replicas: len(x.All()), found: r, voters: x.Voters,
			Corrupt: r.Corrupt || slices.Contains(p.Recreated, t.Name),
			Tiered:  strings.EqualFold(strings.TrimSpace(t.Configs["remote.storage.enable"]), "true"),
			End:     r.End(), OpenEnded: !p.found.Log.EndKnown(g), term: max(r.Log.HardState.Term, r.Segments.Last.Term),
			birth: wal.Birth{Group: g, Name: name, Topic: t.StoredAs(), Partition: int32(x.Index),
				Voters: x.BirthVoters(), Self: self}}
		if t.StoredAs() != t.ID && r.Name != "" { // the manifest keeps the name from before a rename
			row.birth.Name = r.Name
		}
		row.term, row.delayMs = max(row.term, x.TermFloor()), config.DelayOf(t.Configs)
		if t.Mirror != nil {
			row.mirror, row.term = t.Mirror, max(row.term, t.Mirror.Term)
		}
		row.Corrupt = row.Corrupt || (row.Tiered && row.OpenEnded && !p.Rejoin) // searching the store needs a new checkpoint
		if row.OpenEnded && !p.Rejoin && !row.Corrupt && !t.Mirror.Copying() {  // a mirror gets its markers again
			row.Corrupt = replica.EndsInTransaction(r.Segments.Checkpoint, r.Tail) // it may need a marker
		}
		alone := row.Replicas == 1 && len(x.Former) == 0 && slices.Equal(x.Voters, []wal.ReplicaID{self})
		row.Rebuilt = row.Corrupt && (p.lossy || alone)
		p.Partitions, p.Needed = append(p.Partitions, row), p.Needed || row.Rebuilt
		if !row.Corrupt {
			continue
		}
		if err := row.assess(row.Tiered || p.MetadataLost); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return p.planMarkers()
}

// hasGaps reports whether batches may be missing here, including those that the object store is known to have.
func (x *Partition) hasGaps() bool { return len(x.found.Lost) > 0 || x.OpenEnded }

// assess finds out which records of a corrupt replica are lost.
func (x *Partition) assess(maybeTiered bool) (err error) {
	r := x.found
	if err := r.Collect(); err != nil {
		return err
	}
	if maybeTiered && len(r.Segments.Checkpoint) == 0 && r.Offsets.From > 0 { // a higher log start would expire objects
		r.Lost, r.Offsets.From = slices.Insert(r.Lost, 0, verify.Range{To: r.Offsets.From}), 0
	}
	x.End, x.OpenEnded = r.Offsets.To, x.OpenEnded || r.OpenEnded
	if x.state, err = replica.NewRebuilt(r.Segments.Checkpoint, r.Commands(), r.Offsets.From, x.End); err != nil {
		return err
	}
	for _, lost := range r.Lost {
		lost.From = max(lost.From, x.state.Needed())
		if lost.From < lost.To {
			x.Lost = append(x.Lost, lost)
		}
	}
	return nil
}

// log returns the replica's new log, which continues segments that end at base.
func (x *Partition) log(base wal.Position, tail []wal.Entry) *wal.GroupState {
	g := &wal.GroupState{Birth: &x.birth, Base: base, Entries: tail}
	g.HardState = wal.HardState{Term: max(x.term, g.Last().Term) + cluster.LossTerms,
		Commit: max(base.Index, min(x.found.Log.HardState.Commit, g.LastIndex()))}
	return g
}

// rebuild writes a replica's new segments to dir, and returns their last entry.
func (p *Plan) rebuild(x *Partition, dir string) (wal.Position, error) {
	r := x.found
	b, err := p.found.Reader.Rebuild(p.o.FS, dir, r.Group, r.Segments, r.Intact, r.Offsets.From)
	if err != nil {
		return wal.Position{}, err
	}
	bases := r.Bases
	markers := x.markers
	end := x.End
	for _, m := range markers {
		end = max(end, m.offset+1)
	}
	previous := batch.Header{LeaderEpoch: 1}
	add := func(data []byte) {
		previous, _ = batch.ParseHeader(data)
		for ; len(bases) > 0 && bases[0] <= int64(previous.BaseOffset); bases = bases[1:] {
			err = cmp.Or(err, b.Roll(bases[0]))
		}
		x.state.Add(&previous, data)
		err = cmp.Or(err, b.Add(&previous, data))
	}
	markBelow := func(offset int64) {
		for ; len(markers) > 0 && markers[0].offset < offset; markers = markers[1:] {
			m := markers[0]
			data := batch.BuildMarker(m.producer, batch.Marker{Commit: m.commit}, previous.MaxTimestamp)
			batch.Stamp(data, kafka.Offset(m.offset), max(previous.LeaderEpoch, b.Epoch()))
			add(data)
		}
	}
	failed := r.Each(func(h *batch.Header, data []byte, _ bool) error {
		markBelow(int64(h.BaseOffset))
		add(data)
		return err
	})
	markBelow(end)
	if err = cmp.Or(failed, err); err != nil {
		return wal.Position{}, err
	}
	known := wal.Position{Index: max(r.Known, r.Segments.Last.Index), Term: x.term}
	return b.Finish(x.birth.Name, end, known, func(last wal.Position) []byte {
		if x.Tiered && x.hasGaps() {
			x.state.SearchStore(x.log(last, nil).HardState.Term + 1)
		}
		for _, lost := range x.lostIn(x.state.Needed(), end) {
			x.state.Forget(lost.From, lost.To)
		}
		x.state.Delay(x.delayMs)
		x.state.Mirror(x.mirror, len(x.Lost)+len(x.markers) > 0)
		return x.state.Checkpoint(last, end, x.voters)
	})
}
