package actortest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/iceberg"
	"chronik/protocol/iceberg/datafile/datafiletest"
	"chronik/protocol/kafka"
)

// UseTables gives the workload's topics Iceberg tables with small files, on a store with faults. Snapshots expire
// soon, and unused files are deleted without delay. It must be called before the nodes start.
func (c *Cluster) UseTables() {
	if c.Objects == nil {
		c.UseObjectStore(nil, ObjectStoreURL).FaultRate = 0.03
	}
	c.Knobs.Tables = map[string]string{config.TableEnable: "true", config.TableSnapshots: "2000",
		config.TableInterval: []string{"500", "2000"}[c.Seed%2]}
	c.Knobs.TableFileBytes = []int64{4 << 10, 64 << 10, 1 << 20}[c.Seed%3]
	for _, n := range c.Nodes {
		maps.Copy(n.Settings.Kafka, map[string]string{"object.store.sweep.interval.ms": "2000",
			"object.store.delete.delay.ms": "0", "log.retention.check.interval.ms": "500"})
	}
}

// expiring is a topic with retention.bytes=0, so its records survive only while its table holds back retention.
const expiring = "expiring"

// TableChecker checks the tables of a simulation.
type TableChecker struct {
	c       *Cluster
	w       *Workload
	client  *Client
	acked   map[int64]string // acknowledged values of topic "expiring", by offset
	sent    int
	trimmed bool
	seen    *cluster.Image
}

// WatchTables starts checking the cluster's tables. It returns nil if the cluster uses none.
func WatchTables(w *Workload) *TableChecker {
	if w.c.Knobs.Tables == nil {
		return nil
	}
	tc := &TableChecker{c: w.c, w: w, client: w.c.NewClient("rows"), acked: map[int64]string{}, seen: &cluster.Image{}}
	tc.client.CreateTopicWith(expiring, 1, int16(min(3, len(w.c.Nodes))),
		map[string]string{"cleanup.policy": "delete", "retention.bytes": "0"}, tc.produce)
	tc.watch()
	return tc
}

// produce appends a batch, or in some seeds trims the topic.
func (tc *TableChecker) produce() {
	if tc.w.stopped {
		return
	}
	again := func() { tc.c.After(2*pause, tc.produce) }
	tc.client.leader(expiring, 0, func(addr string) {
		switch tc.sent++; {
		case addr == "":
			again()
		case tc.c.Seed%3 == 1 && tc.sent%20 == 0:
			tc.trimmed = true
			tc.client.Ask(addr, &kmsg.DeleteRecordsRequest{TimeoutMillis: 1000, Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: expiring,
				Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: -1}}}}}, func(kmsg.Response, error) { again() })
		default:
			value, b := fmt.Sprint("value ", tc.sent), batch.NewBuilder(batch.Params{})
			b.Add(kafka.Timestamp(Epoch.Add(tc.c.Now).UnixMilli()), nil, []byte(value))
			tc.client.Ask(addr, &kmsg.ProduceRequest{Version: 7, Acks: -1, TimeoutMillis: 2000, Topics: []kmsg.ProduceRequestTopic{{
				Topic: expiring, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: b.Build()}}}}}, func(r kmsg.Response, err error) {
				if err == nil {
					if p := r.(*kmsg.ProduceResponse).Topics[0].Partitions[0]; p.ErrorCode == 0 {
						tc.acked[p.BaseOffset] = value
					}
				}
				again()
			})
		}
	})
}

// watch checks every second that each table's highest version has at least one metadata file whose snapshots reference
// only existing files.
func (tc *TableChecker) watch() {
	tc.c.After(time.Second, tc.watch)
	store, byDir := tc.c.Objects.At(ObjectStoreURL), map[string][]string{}
	for _, key := range StoredKeys(store, cluster.TablesDir) {
		byDir[path.Dir(key)+"/"] = append(byDir[path.Dir(key)+"/"], path.Base(key))
	}
	for _, dir := range slices.Sorted(maps.Keys(byDir)) {
		var highest int64
		var err error
		for _, name := range slices.Backward(byDir[dir]) {
			version, metadata, _ := iceberg.ParseName(name)
			if !metadata || version < highest {
				continue
			}
			highest = version
			_, err = namedFiles(TableFiles{store, dir}, name, byDir[dir])
			if err == nil {
				break
			}
		}
		if err != nil {
			tc.c.Fail("version %d of %s: %v", highest, dir, err)
		}
	}
}

// StoredKeys lists the keys below a prefix.
func StoredKeys(store objectstore.Store, prefix string) (keys []string) {
	_ = objectstore.Walk(context.Background(), store, prefix, func(o objectstore.Object) error { // this store injects no faults
		keys = append(keys, o.Key)
		return nil
	})
	return keys
}

// namedFiles counts the files that a version's snapshots reference. It fails if one is missing from the sorted list present.
func namedFiles(files TableFiles, metadata string, present []string) (count int, err error) {
	t, err := iceberg.Open(files, metadata)
	if err != nil {
		return 0, err
	}
	var missing error
	err = t.Names(func(name string) {
		if _, found := slices.BinarySearch(present, name); !found {
			missing = fmt.Errorf("%s is missing", name)
		}
		count++
	})
	return count, cmp.Or(err, missing)
}

// TableFiles gives package iceberg read-only access to the directory of a table.
type TableFiles struct {
	Store objectstore.Store
	Dir   string
}

func (f TableFiles) Read(name string) ([]byte, error) {
	return f.Store.Get(context.Background(), f.Dir+name, 1<<30)
}

func (TableFiles) Write(string, []byte) error { panic("BUG: a check writes to a table") }

// TableRows returns the rows of a table's current snapshot, by partition and offset.
func TableRows(store objectstore.Store, t *cluster.Table) (rows []datafiletest.Row, err error) {
	files := TableFiles{store, t.Dir()}
	opened, err := iceberg.Open(files, t.Metadata)
	if err != nil {
		return nil, err
	}
	var names []string
	if err := opened.CurrentNames(func(name string) { names = append(names, name) }); err != nil {
		return nil, err
	}
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, ".parquet") }) {
		data, err := files.Read(name)
		if err != nil {
			return nil, err
		}
		for row, err := range datafiletest.Read(data) {
			if err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
			rows = append(rows, row)
		}
	}
	if int64(len(rows)) != t.Rows {
		return nil, fmt.Errorf("the table has %d rows, and the metadata say %d", len(rows), t.Rows)
	}
	slices.SortStableFunc(rows, func(a, b datafiletest.Row) int {
		return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Offset, b.Offset))
	})
	return rows, nil
}

// splitCommitted returns the committed records in commit order, and the records of transactions without a marker.
func splitCommitted(batches [][]byte) (records []batch.Record, open map[kafka.ProducerID][]batch.Record) {
	open = map[kafka.ProducerID][]batch.Record{}
	for _, raw := range batches {
		h, _ := batch.ParseHeader(raw)
		if marker, _ := batch.ParseMarker(raw); h.Control() {
			if marker.Commit {
				records = append(records, open[h.ProducerID]...)
			}
			delete(open, h.ProducerID)
			continue
		}
		for r := range batch.Records(raw) {
			if h.Transactional() {
				open[h.ProducerID] = append(open[h.ProducerID], r)
			} else {
				records = append(records, r)
			}
		}
	}
	return records, open
}

// Committed returns the records that a read_committed consumer gets, judging by the transaction markers alone.
func (l Log) Committed() []batch.Record {
	records, _ := splitCommitted(l.Batches)
	slices.SortFunc(records, func(a, b batch.Record) int { return cmp.Compare(a.Offset, b.Offset) })
	return slices.DeleteFunc(records, func(r batch.Record) bool { return int64(r.Offset) < l.Start || int64(r.Offset) >= l.Stable })
}

// image returns the newest metadata image, or the last one seen while no node is running.
func (tc *TableChecker) image() *cluster.Image {
	if v := tc.c.newestView(); v != nil && v.Image().Index >= tc.seen.Index {
		tc.seen = v.Image()
	}
	return tc.seen
}

// Verify waits for the tables, compares them with their topics, and returns the number of rows. tc may be nil.
func (tc *TableChecker) Verify(diskWasFull bool) (rows int) {
	if tc == nil || tc.c.Violation != nil {
		return 0
	}
	tc.c.Objects.FaultRate = 0
	im := tc.image()
	for _, name := range slices.Sorted(maps.Keys(im.Topics)) {
		if t := im.Topics[name]; im.FillsTable(t) && tc.c.Violation == nil {
			rows += tc.verify(t, name == expiring && (diskWasFull || tc.trimmed))
		}
	}
	if tc.c.Violation == nil && !tc.c.RunUntil(3*time.Minute, tc.every(time.Second, func() bool { return tc.unswept() == "" })) {
		tc.c.Fail("unused files stay: %s", tc.unswept())
	}
	return rows
}

// every wraps an expensive condition so that it is evaluated at most once per d, and is false in between.
func (tc *TableChecker) every(d time.Duration, holds func() bool) func() bool {
	var next time.Duration
	return func() bool {
		if tc.c.Now < next {
			return false
		}
		next = tc.c.Now + d
		return holds()
	}
}

// unswept describes a table that still has unreferenced files, or returns "". It tolerates a few, because a failed Put
// may take effect late.
func (tc *TableChecker) unswept() string {
	store := tc.c.Objects.At(ObjectStoreURL)
	pins, err := new(restorepoint.TablePins).Read(context.Background(), store)
	if errors.Is(err, restorepoint.ErrUnderWay) { // the marker of a failed point stays for ten minutes
		return ""
	}
	for _, t := range tc.image().SortedTables() {
		var names []string
		for _, key := range StoredKeys(store, t.Dir()) {
			names = append(names, path.Base(key))
		}
		pinned := map[string]bool{}
		for _, metadata := range pins[t.Dir()] {
			if opened, err := iceberg.Open(TableFiles{store, t.Dir()}, metadata); err == nil {
				_ = opened.CurrentNames(func(name string) { pinned[name] = true }) // the points are verified elsewhere
			}
		}
		const late = 5
		if named, err := namedFiles(TableFiles{store, t.Dir()}, t.Metadata, names); err != nil || len(names) > named+len(pinned)+late {
			return fmt.Sprintf("%s has %d files, and names %d (%v)", t.Name, len(names), named, err)
		}
	}
	return ""
}

func (tc *TableChecker) verify(t *cluster.Topic, mayMiss bool) int {
	logs := make([]Log, len(t.Partitions))
	for p := range logs {
		logs[p] = tc.client.ReadLog(t.Name, int32(p))
	}
	var table *cluster.Table
	if !tc.c.RunUntil(3*time.Minute, tc.every(pause, func() bool {
		table = tc.image().Tables[t.StoredAs()]
		for p, log := range logs {
			if position, known := table.Position(kafka.PartitionIndex(p)); !known || int64(position.Next) < log.Stable {
				return false
			}
		}
		return true
	})) {
		tc.c.Fail("the table of %s does not catch up: %+v", t.Name, table)
		return 0
	}
	rows, err := TableRows(tc.c.Objects.At(ObjectStoreURL), table)
	if progress := table.Progress; err != nil || progress.Diverged > 0 || (progress.Gap != "" && !mayMiss) {
		tc.c.Fail("the table of %s: %v, %+v", t.Name, err, progress)
	}
	byPartition := make([]map[int64]datafiletest.Row, len(logs))
	for p := range logs {
		byPartition[p] = map[int64]datafiletest.Row{}
	}
	for _, row := range rows {
		if _, twice := byPartition[row.Partition][row.Offset]; twice {
			tc.c.Fail("the table of %s has offset %d of partition %d twice", t.Name, row.Offset, row.Partition)
		}
		if row.Offset < logs[row.Partition].Stable { // clients may still be writing
			byPartition[row.Partition][row.Offset] = row
		}
	}
	for p, log := range logs {
		if err := tc.compare(t, log, byPartition[p], table.Progress.Missed, mayMiss); err != nil {
			tc.c.Fail("the table of %s, partition %d: %v", t.Name, p, err)
		}
	}
	return len(rows)
}

func (tc *TableChecker) compare(t *cluster.Topic, log Log, rows map[int64]datafiletest.Row, missed int64, mayMiss bool) error {
	records := log.Committed()
	for _, r := range records {
		row, found := rows[int64(r.Offset)]
		typed := row.SchemaID != 0 && row.Value == nil
		sameKeyAndTime := found && bytes.Equal(row.Key, r.Key) && row.Timestamp == int64(r.Timestamp)
		if !sameKeyAndTime || (!typed && !bytes.Equal(row.Value, r.Value)) {
			return fmt.Errorf("offset %d is %q=%q, and its row %q=%q (%v)", r.Offset, r.Key, r.Value, row.Key, row.Value, found)
		}
	}
	want := int64(len(records))
	if t.Name == expiring || t.Configs["cleanup.policy"] == "compact" { // these have no transactions
		want = log.Stable - missed
	}
	if t.Name == expiring {
		for _, offset := range slices.Sorted(maps.Keys(tc.acked)) {
			if row, found := rows[offset]; found && string(row.Value) != tc.acked[offset] {
				return fmt.Errorf("offset %d was %q, and its row has %q", offset, tc.acked[offset], row.Value)
			}
		}
	}
	if mayMiss && len(rows) > 0 { // records deleted before the table's first commit do not count as a gap
		first := slices.Min(slices.Collect(maps.Keys(rows)))
		want = max(min(want, int64(len(rows))), want-first)
	}
	if int64(len(rows)) != want && (!mayMiss || len(rows) > 0) {
		return fmt.Errorf("%d rows, expected %d", len(rows), want)
	}
	return nil
}
