package restorepoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"chronik/actors/cluster"
	"chronik/actors/objectstore"
	"chronik/protocol/iceberg"
	"chronik/wal/remote"
	"chronik/wal/segment"
)

// parallelReads is how many objects are looked up, or small ones read, at a time.
const parallelReads = 16

// maxPending is how many tiered objects a verification with QuickTiered collects before it looks them up.
const maxPending = 4096

// Problem is a missing or corrupt object.
type Problem struct {
	Object  string `json:"object"`
	Missing bool   `json:"missing"`
	Detail  string `json:"detail"`
	// Partitions names the first few partitions with records in the object. Affected counts all of them.
	Partitions []string `json:"partitions,omitempty"`
	Affected   int      `json:"affected_partitions"`
	// TieredTo is a tiered object's end offset, and 0 for other objects. The live partition may have another copy.
	TieredTo int64 `json:"tiered_to,omitempty"`
	// Table is the topic's name if the object is a file of that topic's Iceberg table.
	Table string `json:"table,omitempty"`
}

// Report is the result of a verification.
type Report struct {
	ID       string    `json:"id"`
	Objects  int       `json:"objects"`
	Bytes    int64     `json:"bytes"` // of the records that were read
	Problems []Problem `json:"problems"`
	// KeyID and Omitted are the manifest's. KeyChecked is true if the credentials were decrypted.
	KeyID      string   `json:"key_id,omitempty"`
	KeyChecked bool     `json:"key_checked,omitempty"`
	Omitted    []string `json:"omitted_credentials,omitempty"`
	// Lacks describes the data missing from a partial point. Absent counts the partitions that are missing entirely.
	Lacks  []string `json:"lacks,omitempty"`
	Absent int      `json:"absent_partitions,omitempty"`
	// FailedVerification is the stored result of an earlier, failed verification. Only a quick verification sets it.
	FailedVerification string `json:"failed_verification,omitempty"`
}

// Verifier checks a restore point.
type Verifier struct {
	// Open returns the store at a URL, and for "" that of the point.
	Open func(url string) (objectstore.Store, error)
	// Quick checks only that objects with records exist and are long enough.
	Quick bool
	// QuickTiered applies Quick to tiered objects and table files only.
	QuickTiered bool
	// ScanDataFile, if set, reads and verifies a data file of a table.
	ScanDataFile func(size int64, readAt func(p []byte, offset int64) error) error
	// Key, if set, must decrypt the point's credentials.
	Key *Key
	// Progress, if set, is called with the number of bytes checked so far.
	Progress func(done, total int64)
	// Rotation, if set, chooses and orders the packs to read. It excludes Quick.
	Rotation *Rotation
}

type verification struct {
	Verifier
	report Report
	names  map[PartitionID]string // of the partitions whose rows were read
	found  map[string]int         // positions in report.Problems
	uses   []use
	// pending has the tiered objects that await dropIntact.
	pending []use
	// sampled is true if the tiered objects of some partitions are skipped, which maySample allows.
	maySample, sampled bool
	// ignoreCopies checks the originals of inherited objects, since a copy may be newer than a cached listing.
	ignoreCopies bool

	// listed, if set, looks an object up in a cached listing, which saves a Stat request per object.
	listed func(context.Context, objectstore.Store, remote.Object) (objectstore.Object, error)
	page   func(context.Context, objectstore.Store, remote.Object) ([]remote.Object, error)
	table  func(context.Context, objectstore.Store, cluster.TableSource) (*TableVersion, error)
}

func (v Verifier) begin(id string) *verification {
	return &verification{Verifier: v, report: Report{ID: id, Objects: 1, Problems: []Problem{}},
		names: map[PartitionID]string{}, found: map[string]int{}, page: ReadPage, table: ReadTable}
}

// use is a range of an object that a partition or a table needs.
type use struct {
	remote.Object
	partition, table string
}

// Verify reports every missing or corrupt object of a point. An error means that the verification could not be completed.
func (v Verifier) Verify(ctx context.Context, id string) (*Report, error) {
	s, err := v.Open("")
	if err != nil {
		return nil, err
	}
	x := v.begin(id)
	m, err := Load(ctx, s, id)
	if err != nil {
		return &x.report, x.note(PointsDir+id, "", err)
	}
	if err := x.readRows(ctx, s, m); err != nil {
		return nil, err
	}
	if v.Rotation != nil {
		if err := v.Rotation.load(ctx, s); err != nil {
			return nil, err
		}
	}
	if err := x.readRecords(ctx); err != nil {
		return nil, err
	}
	return &x.report, x.checkManifest(ctx, s)
}

// checkManifest reports a missing or corrupt manifest, even if its copy is intact. It fails if the point was deleted meanwhile.
func (x *verification) checkManifest(ctx context.Context, s objectstore.Store) error {
	id := x.report.ID
	_, err := loadFrom(ctx, s, PointsDir, id)
	if errors.Is(err, ErrNoPoint) {
		_, err = Load(ctx, s, id)
		if err == nil {
			err = objectstore.ErrNotFound
		}
	}
	return x.note(PointsDir+id, "", err)
}

// note adds a problem to the report if err means that the object is missing or corrupt. It returns any other error.
func (x *verification) note(object, partition string, err error) error {
	if !Damaged(err) {
		return err
	}
	i, known := x.found[object]
	if !known {
		i, x.found[object] = len(x.report.Problems), len(x.report.Problems)
		x.report.Problems = append(x.report.Problems,
			Problem{Object: object, Missing: errors.Is(err, objectstore.ErrNotFound), Detail: err.Error()})
	}
	if p := &x.report.Problems[i]; partition != "" && !slices.Contains(p.Partitions, partition) {
		p.Affected++
		if len(p.Partitions) < 10 {
			p.Partitions = append(p.Partitions, partition)
		}
	}
	return nil
}

// noteUse is note for an object with records.
func (x *verification) noteUse(u use, err error) error {
	if other := x.note(u.Name(), u.partition, err); err == nil || other != nil {
		return other
	}
	x.report.Problems[x.found[u.Name()]].Table = u.table
	if strings.HasPrefix(u.Key, objectstore.SegmentsDir) {
		x.report.Problems[x.found[u.Name()]].TieredTo = u.Next
	}
	return nil
}

func (x *verification) readRows(ctx context.Context, s objectstore.Store, m *Manifest) error {
	x.report.Objects += 1 + len(m.Parts)
	x.report.KeyID, x.report.Omitted = m.KeyID, m.Omitted
	x.report.Lacks, x.report.Absent = m.Lacking(), m.Absent
	c, err := m.ReadCatalog(ctx, s)
	if err == nil && x.Key != nil {
		_, err = c.Snapshot(m.ID, x.Key)
		x.report.KeyChecked = err == nil && c.Sealed != nil
	}
	if err := x.note(m.Catalog.Key, "", err); err != nil {
		return err
	}
	topics, missing := map[PartitionID]Topic{}, 0
	for _, t := range cmp.Or(c, &Catalog{}).Topics {
		topics[PartitionID{Topic: t.ID}], missing = t, missing+int(t.Partitions)
	}
	var tiered []tieredLog
	for _, part := range m.Parts {
		_, err := ReadPart(ctx, s, part, func(p *Partition) error {
			t := topics[PartitionID{Topic: p.Topic}]
			name := fmt.Sprintf("%s-%d", cmp.Or(t.Name, fmt.Sprint(p.Topic)), p.Index)
			if x.names[p.PartitionID] == "" && p.Index >= 0 && int32(p.Index) < t.Partitions {
				x.names[p.PartitionID] = name
				missing--
			}
			if !x.ignoreCopies {
				if err := p.UseCopies(ctx, s); err != nil {
					return err
				}
			}
			if len(p.Tiered) > 0 {
				tiered = append(tiered, tieredLog{name, p.Start, p.Tiered})
			}
			return x.expand(ctx, p.Pieces, p.Start, name)
		})
		if err := x.note(part.Key, "", err); err != nil {
			return err
		}
	}
	chosen := tiered
	if x.maySample && m.Sequence > 0 {
		chosen = sample(tiered, m.Sequence)
	}
	x.sampled = len(chosen) < len(tiered)
	for _, l := range chosen {
		if err := x.expand(ctx, l.rows, l.start, l.name); err != nil {
			return err
		}
	}
	if missing > m.Absent && len(x.report.Problems) == 0 {
		return x.note(PointsDir+m.ID, "", corrupt(PointsDir+m.ID, "%d partitions are in no part", missing))
	}
	return x.readTables(ctx, s, cmp.Or(c, &Catalog{}).Tables)
}

func (x *verification) expand(ctx context.Context, list []remote.Object, start int64, partition string) error {
	for _, o := range list {
		if o.Next <= start {
			continue
		}
		if !o.IsPage() {
			if err := x.add(ctx, use{Object: o, partition: partition}); err != nil {
				return err
			}
			continue
		}
		s, err := x.Open(o.Store)
		if err != nil {
			return err
		}
		x.report.Objects++
		rows, err := x.page(ctx, s, o)
		if err := cmp.Or(x.noteUse(use{Object: o, partition: partition}, err), x.expand(ctx, rows, start, partition)); err != nil {
			return err
		}
	}
	return nil
}

func (x *verification) add(ctx context.Context, u use) error {
	if !x.QuickTiered || !strings.HasPrefix(u.Key, objectstore.SegmentsDir) {
		x.uses = append(x.uses, u)
		return nil
	}
	x.pending = append(x.pending, u)
	if len(x.pending) < maxPending {
		return nil
	}
	return x.dropIntact(ctx)
}

// dropIntact looks up the pending objects, and keeps only the missing and short ones, since there may be millions.
func (x *verification) dropIntact(ctx context.Context) error {
	objects, err := x.statObjects(ctx, x.pending)
	if err != nil {
		return err
	}
	for _, u := range x.pending {
		if objects[u.Name()].check(u) == nil {
			x.report.Objects++
		} else {
			x.uses = append(x.uses, u)
		}
	}
	x.pending = x.pending[:0]
	return nil
}

func (x *verification) readRecords(ctx context.Context) error {
	x.uses = append(x.uses, x.pending...)
	slices.SortStableFunc(x.uses, func(a, b use) int {
		return cmp.Or(cmp.Compare(a.Store, b.Store), cmp.Compare(a.Key, b.Key), cmp.Compare(a.At, b.At))
	})
	objects, err := x.statObjects(ctx, x.uses)
	if err != nil {
		return err
	}
	x.report.Objects += len(objects)
	if x.Rotation != nil {
		x.Rotation.arrange(x, objects)
	}
	earlier := len(x.report.Problems)
	var done, total int64
	var ahead objectstore.ReadAhead
	defer ahead.Close()
	for _, u := range x.uses {
		total += u.Size
		if o := objects[u.Name()]; x.scans(u) && o.check(u) == nil {
			for at, n := range u.ScanRanges() {
				ahead.Plan(o.store, u.Store, u.Key, at, n)
			}
		}
	}
	for i, u := range x.uses {
		o := objects[u.Name()]
		err := o.check(u)
		if err == nil && x.scans(u) {
			x.report.Bytes += u.Bytes
			err = remote.Scan(u.Object, func(at, n int64) ([]byte, error) {
				return ahead.View(ctx, o.store, u.Store, u.Key, at, n)
			}, func([]byte, *segment.AbortedTxn) error { return nil })
		}
		if err == nil && x.scansDataFile(u) {
			x.report.Bytes += u.Size
			err = x.ScanDataFile(u.Size, func(p []byte, at int64) error { return o.store.ReadAt(ctx, u.Key, p, at) })
		}
		if err := x.noteUse(u, err); err != nil {
			return err
		}
		done += u.Size
		if x.Progress != nil {
			x.Progress(done, total)
		}
		if x.Rotation == nil {
			continue
		}
		if stop := x.Rotation.advance(ctx, x, i); stop {
			break
		}
	}
	if x.Rotation != nil { // the same damage must give the same verdict, whatever was read first
		slices.SortFunc(x.report.Problems[earlier:], func(a, b Problem) int { return cmp.Compare(a.Object, b.Object) })
	}
	return nil
}

// CheckSizes returns an error if an object that holds any of the pieces is missing or too short.
func CheckSizes(ctx context.Context, open func(url string) (objectstore.Store, error), pieces []remote.Object) error {
	x := Verifier{Open: open}.begin("")
	for _, o := range pieces {
		x.uses = append(x.uses, use{Object: o})
	}
	objects, err := x.statObjects(ctx, x.uses)
	if err != nil {
		return err
	}
	for _, u := range x.uses {
		if err := objects[u.Name()].check(u); err != nil {
			return err
		}
	}
	return nil
}

// scans reports whether the records of a use are read.
func (x *verification) scans(u use) bool {
	return !x.Quick && !isTableKey(u.Key) && (!x.QuickTiered || !strings.HasPrefix(u.Key, objectstore.SegmentsDir))
}

func (x *verification) scansDataFile(u use) bool {
	return !x.Quick && !x.QuickTiered && x.ScanDataFile != nil && iceberg.IsDataFile(path.Base(u.Key))
}

// storedObject is the result of looking up an object in its store.
type storedObject struct {
	objectstore.Object
	store objectstore.Store
	err   error
}

func (o *storedObject) check(u use) error {
	if o.err == nil && u.At+u.Size > o.Size {
		return corrupt(u.Name(), "it has %d bytes, expected at least %d", o.Size, u.At+u.Size)
	}
	return o.err
}

// failure returns the lookup's error, unless it means that the object is missing or corrupt.
func (o *storedObject) failure() error {
	if Damaged(o.err) {
		return nil
	}
	return o.err
}

// statObjects looks up the objects of some uses, by name.
func (x *verification) statObjects(ctx context.Context, uses []use) (_ map[string]*storedObject, err error) {
	objects, group := map[string]*storedObject{}, objectstore.Group{Width: parallelReads}
	for _, u := range uses {
		if err != nil || objects[u.Name()] != nil {
			continue
		}
		o := &storedObject{}
		objects[u.Name()] = o
		switch o.store, err = x.Open(u.Store); {
		case err != nil:
		case x.listed != nil:
			o.Object, o.err = x.listed(ctx, o.store, u.Object)
			err = o.failure()
		default:
			err = group.Go(ctx, 0, func(ctx context.Context) { o.Object, o.err = statOnline(ctx, o.store, u.Key) }, o.failure)
		}
	}
	return objects, group.Wait(ctx, err)
}
