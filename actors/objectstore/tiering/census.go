package tiering

import (
	"cmp"
	"context"
	"errors"
	"hash/maphash"
	"maps"
	"slices"

	"chronik/actors/objectstore"
	"chronik/actors/objectstore/tiering/loss"
	"chronik/wal"
	"chronik/wal/remote"
	"chronik/wal/tier"
)

const (
	// maxIncomplete is how many partitions with missing objects a node reports.
	maxIncomplete = 1000
	// maxRepairs is the maximum number of re-uploads that one sweep requests for a partition.
	maxRepairs = 16
)

// presenceCheck finds the objects that the partitions led by this node refer to, but that a listing lacks. The evidence
// is collected before the listing, so a concurrent upload cannot appear to be missing. Only one job at a time may use
// it.
//
// It stores no keys. Instead it sums the hashes of the listed objects for each row of the tier state, and reads a page
// only if its sum is not known to be complete.
type presenceCheck struct {
	seed     maphash.Seed
	sums     map[wal.GroupID][]uint64 // hash sums of the current listing, by row
	complete map[uint64]bool          // sums of the pages that were complete in the previous listing
}

// missingObjects summarizes the objects of one partition that a listing lacks.
type missingObjects struct {
	dir      tier.Dir
	objects  int
	logStart int64
	last     remote.Object
	// repairable holds the last offset of up to maxRepairs objects that the leader can upload again.
	repairable []int64
	// offsets counts the offsets lost with objects that cannot be uploaded again. If it is positive, last is one of
	// those objects.
	offsets int64
}

// dirOf returns the directory of a partition that has a replica on this node.
func (e *evidence) dirOf(g wal.GroupID) tier.Dir {
	ref := e.image.ByGroup[g]
	return tier.Dir{Topic: ref.Topic.StoredAs(), Partition: int32(ref.Partition.Index), Group: g,
		Generation: e.partitions[g].state.Value().Generation}
}

func (c *presenceCheck) hash(key string, size int64) uint64 {
	return maphash.Comparable(c.seed, objectstore.Object{Key: key, Size: size})
}

func (c *presenceCheck) begin(e *evidence) {
	c.sums = map[wal.GroupID][]uint64{}
	for g, p := range e.partitions {
		if rows := p.state.Value().Objects; p.leads && len(rows) > 0 && e.image.ByGroup[g].Partition != nil {
			c.sums[g] = make([]uint64, len(rows))
		}
	}
}

// note adds a listed object to the hash sum of its row.
func (c *presenceCheck) note(e *evidence, k tier.Key, o objectstore.Object) {
	sums := c.sums[k.Group]
	if sums == nil || k.Dir != e.dirOf(k.Group) {
		return
	}
	rows := e.partitions[k.Group].state.Objects
	if i := remote.Find(rows, k.Base); i < len(rows) && (rows[i].IsPage() || rows[i].Key == o.Key) {
		sums[i] += c.hash(o.Key, o.Size)
	}
}

// finish returns the result for each partition that it could examine, which is nil for a complete one.
func (c *presenceCheck) finish(ctx context.Context, objects *objectstore.Client, e *evidence,
) (found map[wal.GroupID]*missingObjects, err error) {
	found = map[wal.GroupID]*missingObjects{}
	known, incomplete := c.complete, 0
	c.complete = map[uint64]bool{}
	for _, g := range slices.Sorted(maps.Keys(c.sums)) {
		x := partitionCheck{presenceCheck: c, objects: objects, partition: e.partitions[g]}
		x.found = missingObjects{dir: e.dirOf(g), logStart: x.logStart}
		switch failure := x.rows(ctx, known); {
		case failure != nil:
			err = cmp.Or(err, failure)
		case x.found.objects == 0:
			found[g] = nil
		default:
			found[g] = new(x.found)
			incomplete++
		}
		if incomplete == maxIncomplete || errors.Is(err, objectstore.ErrUnavailable) {
			break
		}
	}
	c.sums = nil
	return found, err
}

// partitionCheck checks a partition's rows with unexpected hash sums against a second listing of its directory.
type partitionCheck struct {
	*presenceCheck
	partition
	objects *objectstore.Client
	listed  map[uint64]bool
	covered tier.Coverage
	found   missingObjects
}

func (x *partitionCheck) rows(ctx context.Context, known map[uint64]bool) error {
	for i, row := range x.state.Objects {
		sum, self := x.sums[x.found.dir.Group][i], x.hash(row.Key, row.Size)
		inherited := !x.found.dir.Has(&row) // checked when it is copied
		if inherited || (!row.IsPage() && sum == self) {
			continue
		}
		before := x.found.objects
		if !known[sum+self] {
			if err := x.check(ctx, row); err != nil {
				return err
			}
		}
		if row.IsPage() && x.found.objects == before {
			x.complete[sum+self] = true
		}
	}
	return nil
}

func (x *partitionCheck) list(ctx context.Context) error {
	if x.listed != nil {
		return nil
	}
	x.listed = map[uint64]bool{}
	return objectstore.Walk(ctx, x.objects, x.found.dir.String(), func(o objectstore.Object) error {
		if k, ok := tier.ParseKey(o.Key); ok {
			x.listed[x.hash(o.Key, o.Size)] = true
			x.covered.Add(k)
		}
		return nil
	})
}

// check records o if it is missing. If o is a page, it checks the page's rows recursively.
func (x *partitionCheck) check(ctx context.Context, o remote.Object) error {
	if err := x.list(ctx); err != nil || o.Next <= x.logStart {
		return err
	}
	if !x.listed[x.hash(o.Key, o.Size)] {
		x.add(o)
		return nil
	}
	if !o.IsPage() {
		return nil
	}
	rows, err := LoadPage(ctx, x.objects, o)
	if loss.Is(err) {
		x.add(o)
		return nil
	}
	for i := 0; err == nil && i < len(rows); i++ {
		err = x.check(ctx, rows[i])
	}
	return err
}

func (x *partitionCheck) add(o remote.Object) {
	s, local := &x.found, x.state.LocalStart
	s.objects++
	from := max(o.Base, x.logStart)
	repairable := from >= local || (o.IsPage() && x.covered.Has(o.Base, min(o.Next, local)))
	switch {
	case !repairable:
		s.last = o
		s.offsets += loss.Offsets(&o, x.logStart)
	case len(s.repairable) < maxRepairs:
		s.repairable = append(s.repairable, o.Next-1)
		if s.offsets == 0 {
			s.last = o
		}
	}
}
