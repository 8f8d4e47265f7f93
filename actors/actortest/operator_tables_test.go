//go:build e2e

package actortest

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/protocol/config"
	"chronik/protocol/iceberg"
	"chronik/protocol/iceberg/datafile/datafiletest"
)

// tableModels has the tables of the owner's prefix, by directory. It outlasts a rollback or takeover, as the files do.
// A row that a table was seen with leaves it only by table retention, or by a command that names the row.
type tableModels map[string]*tableModel

type tableModel struct {
	rows    map[string]int64 // timestamps by value
	givenUp map[string]bool  // values
	expired int64            // rows before this time may go
	dropped bool
	foreign []string // names of the files that were copied from another cluster
	// erased has the rows that were erased by key. A record of another history that matches one counts as its copy.
	erased []erasedRow
}

type erasedRow struct {
	offset, timestamp int64
	key               string
}

func (l tableModels) of(dir string) *tableModel {
	if l[dir] == nil {
		l[dir] = &tableModel{rows: map[string]int64{}, givenUp: map[string]bool{}, expired: -1 << 63}
	}
	return l[dir]
}

func (t *tableModel) clone() *tableModel {
	return &tableModel{rows: maps.Clone(t.rows), givenUp: maps.Clone(t.givenUp), expired: t.expired, dropped: t.dropped,
		erased: slices.Clone(t.erased)}
}

func (l tableModels) clone() tableModels {
	c := tableModels{}
	for dir, t := range l {
		c[dir] = t.clone()
	}
	return c
}

func (l tableModels) isForeign(key string) bool {
	dir, name := path.Split(key)
	return l[dir] != nil && slices.Contains(l[dir].foreign, name)
}

// lacking returns the values of want that a table owes, and that are not in have.
func (t *tableModel) lacking(want, have map[string]int64) (values []string) {
	for _, value := range slices.Sorted(maps.Keys(want)) {
		if _, found := have[value]; !found && !t.dropped && !t.givenUp[value] && want[value] >= t.expired {
			values = append(values, strings.TrimRight(value, "."))
		}
	}
	return values
}

func (s *site) tableDirs() map[string]string {
	dirs := map[string]string{}
	for name, topic := range s.topics {
		if t := s.Newest().Tables[topic.id]; t != nil {
			dirs[name] = t.Dir()
		}
	}
	return dirs
}

// checkTables waits until the owner's tables have all rows of the model, and those that fill all records of their topics.
func (o *operator) checkTables() {
	s := o.owner()
	for end := s.c.Now + 3*time.Minute; ; s.c.RunFor(500 * time.Millisecond) {
		o.must(s.c.Violation)
		err := o.compareTables(s)
		if err == nil {
			return
		}
		if s.c.Now > end {
			o.t.Fatalf("%v\n%+v", err, s.conditions())
		}
	}
}

func (o *operator) compareTables(s *site) error {
	im, have := s.Newest(), map[string]map[string]int64{}
	for _, t := range im.SortedTables() {
		if o.iceberg.of(t.Dir()).dropped { // by a history that this one has replaced
			s.RunningBroker().ask(o.t, message.CmdDropTable, message.DropTable{Topic: t.Topic, Home: t.Home, Generation: t.Generation})
			return fmt.Errorf("%s is not dropped", t.Dir())
		}
		if t.Seed != nil {
			return fmt.Errorf("the table of %s is not restored", t.Name)
		}
		if t.Version == 0 {
			continue
		}
		rows, err := TableRows(o.stores.At(s.url()), t)
		if err != nil {
			return fmt.Errorf("the table of %s: %w", t.Name, err)
		}
		have[t.Dir()] = map[string]int64{}
		for _, row := range rows {
			have[t.Dir()][string(row.Value)] = row.Timestamp
		}
		m := o.iceberg.of(t.Dir())
		maps.Copy(m.rows, have[t.Dir()])
		if retention := im.TableConfig(t.Topic).Retention; retention > 0 {
			m.expired = max(m.expired, Epoch.Add(time.Hour-retention).UnixMilli())
		}
		if !slices.Contains(s.tables, t.Dir()) {
			s.tables = append(s.tables, t.Dir())
		}
	}
	for _, dir := range s.tables {
		m := o.iceberg.of(dir)
		if lost := m.lacking(m.rows, have[dir]); len(lost) > 0 {
			return fmt.Errorf("%s has lost the rows %v", dir, lost)
		}
	}
	dirs := s.tableDirs()
	for _, name := range s.names() {
		records := map[string]int64{}
		for _, r := range s.topics[name].records {
			if !slices.Contains(o.iceberg.of(dirs[name]).erased, erasedRow{r.offset, r.time.UnixMilli(), r.key}) {
				records[r.value] = r.time.UnixMilli()
			}
		}
		lacking := o.iceberg.of(dirs[name]).lacking(records, have[dirs[name]])
		if len(lacking) > 0 && im.FillsTable(im.Topics[name]) && !s.topics[name].compacted {
			return fmt.Errorf("the table of %s does not get %v: %+v", name, lacking, im.Tables[s.topics[name].id])
		}
	}
	return nil
}

// expectRestoredTable has a restored topic's table owe the rows of the point, unless it is the kept table itself.
func (o *operator) expectRestoredTable(p savedPoint, name, as string) {
	s := o.owner()
	switch from, to := p.tableOf[name], s.tableDirs()[as]; {
	case from == "", from == to:
	case to == "":
		o.t.Fatalf("%s was restored without its table", name)
	default:
		o.iceberg[to], s.tables = p.iceberg.of(from).clone(), append(s.tables, to)
	}
}

// expectRestoredTables returns to the rows of a point. Later ones must be there too, or be reported.
func (o *operator) expectRestoredTables(p savedPoint) {
	latest := o.iceberg
	o.iceberg = p.iceberg
	for dir, t := range o.iceberg {
		if !slices.Contains(p.tables, dir) { // a table that a rollback has forgotten stays in the old prefix
			clear(t.rows)
		}
	}
	o.checkTables()
	for _, t := range o.owner().Newest().SortedTables() {
		old := latest.of(t.Dir())
		if later := old.lacking(old.rows, o.iceberg.of(t.Dir()).rows); len(later) > 0 {
			o.t.Logf("    %s lacks the later rows %v", t.Name, later)
			o.owner().expectCondition(health.TableGap)
		}
	}
}

func (o *operator) setTable(topic string, enabled bool) {
	o.owner().alter(topic, config.TableEnable, fmt.Sprint(enabled), config.TableInterval, "500", config.TableSnapshots, "1000")
}

func (o *operator) toggleTable() bool {
	s := o.owner()
	name := oneOf(o.rand, s.names()...)
	o.setTable(name, !s.Newest().FillsTable(s.metadata(name)))
	return true
}

// anyTable returns one of the owner's tables that has rows, or nil.
func (o *operator) anyTable() *cluster.Table {
	tables := slices.DeleteFunc(o.owner().Newest().SortedTables(), func(t *cluster.Table) bool { return t.Rows == 0 || len(o.iceberg.of(t.Dir()).rows) == 0 })
	if len(tables) == 0 {
		return nil
	}
	t := oneOf(o.rand, tables...)
	o.t.Log("   ", t.Name, t.Dir())
	return t
}

func (o *operator) expireRows() bool {
	s, t := o.owner(), o.anyTable()
	if t == nil || s.Newest().Stored(t.Topic) == nil {
		return false
	}
	oldest := time.UnixMilli(oneOf(o.rand, slices.Sorted(maps.Values(o.iceberg.of(t.Dir()).rows))...))
	s.alter(t.Name, config.TableRetention, fmt.Sprint((Epoch.Sub(oldest) + 12*time.Hour).Milliseconds()))
	return true
}

func (o *operator) dropTable() bool {
	t := o.anyTable()
	if t == nil {
		return false
	}
	m := o.iceberg.of(t.Dir())
	m.dropped = true
	// The next table starts at this history's log start, even if another history still has earlier records.
	next, topic := o.iceberg.of(cluster.TableSource{ID: t.ID(), Generation: t.Generation + 1}.Dir()), o.owner().byID(t.Topic)
	for _, value := range slices.AppendSeq(slices.Collect(maps.Keys(m.rows)), maps.Keys(m.givenUp)) { // also after an earlier drop
		next.givenUp[value] = topic == nil || !slices.ContainsFunc(topic.records, func(r ackedRecord) bool { return r.value == value })
	}
	o.checkTables() // which sends the command
	return true
}

func (o *operator) attachTable() bool {
	s, t := o.owner(), o.anyTable()
	if t == nil || !s.Newest().Stranded(t) {
		return false
	}
	name := oneOf(o.rand, s.names()...)
	o.t.Log("    to", name)
	s.Await("the attached table", func() bool {
		s.RunningBroker().ask(o.t, message.CmdAttachTable, message.AttachTable{Table: t.ID(), Topic: s.topics[name].id})
		return s.tableDirs()[name] == t.Dir()
	})
	return true
}

func (o *operator) runTableTask(call *admincall.TableTaskCall, req admincall.TableTaskRequest) {
	s := o.owner()
	if task := RunTableTask(s.c, s.client, call, req); task.Error != "" {
		o.t.Fatalf("%s: %s", call.Name, task.Error)
	}
}

func (o *operator) eraseKey() bool    { return o.erase(false) }
func (o *operator) eraseBefore() bool { return o.erase(true) }

// erase names the key of a random row, or else all times before that row's.
func (o *operator) erase(byTime bool) bool {
	s, t := o.owner(), o.anyTable()
	if t == nil {
		return false
	}
	rows, err := TableRows(o.stores.At(s.url()), t)
	o.must(err)
	chosen, m := oneOf(o.rand, rows...), o.iceberg.of(t.Dir())
	req := TableTaskFor(s.c, t, string(chosen.Key))
	named := func(key []byte, _ int64) bool { return key != nil && bytes.Equal(key, chosen.Key) }
	if byTime {
		req = TableTaskFor(s.c, t)
		o.erasedByTime = true
		req.BeforeMs = chosen.Timestamp + o.rand.Int64N(2)
		named = func(_ []byte, ms int64) bool { return ms < req.BeforeMs }
	}
	for _, row := range rows {
		if named(row.Key, row.Timestamp) {
			m.givenUp[string(row.Value)] = true
			if !byTime {
				m.erased = append(m.erased, erasedRow{row.Offset, row.Timestamp, string(row.Key)})
			}
		}
	}
	if topic := s.byID(t.Topic); topic != nil && s.Newest().FillsTable(s.Newest().Stored(t.Topic)) {
		for _, r := range topic.records { // an erasure first lets the table catch up
			if named([]byte(r.key), r.time.UnixMilli()) {
				m.givenUp[r.value] = true
			}
		}
	}
	if byTime {
		o.giveUpOtherHistories(t, req.BeforeMs)
	}
	o.runTableTask(admincall.EraseRows, req)
	rows, err = TableRows(o.stores.At(s.url()), s.Newest().Tables[t.Topic])
	o.must(err)
	for _, row := range rows {
		if named(row.Key, row.Timestamp) {
			o.t.Fatalf("%s still has the erased row at offset %d", t.Dir(), row.Offset)
		}
	}
	return true
}

// giveUpOtherHistories extends an erasure by time to records that only a restore point or a clone has, at offsets that the
// table has passed. After a rollback or takeover, the table cannot tell whether it has read them, so it keeps them out.
func (o *operator) giveUpOtherHistories(t *cluster.Table, beforeMs int64) {
	position, _ := t.Position(0)
	var histories []*dataModel
	for _, p := range o.points {
		histories = append(histories, p.dataModel)
	}
	for _, clone := range o.sites[1:] {
		histories = append(histories, clone.dataModel)
	}
	for _, history := range histories {
		topic := history.byID(t.Topic)
		if topic == nil {
			continue
		}
		for _, r := range topic.records {
			if r.time.UnixMilli() < beforeMs && r.offset < int64(position.Next) {
				o.iceberg.of(t.Dir()).givenUp[r.value] = true
			}
		}
	}
}

// repairTable gives up only the rows of a lost data file that the topic lacks. It then puts the file back for the points.
func (o *operator) repairTable() bool {
	s := o.owner()
	s.c.RunFor(4 * time.Second) // until no commit replaces the file
	t := o.anyTable()
	if t == nil {
		return false
	}
	store, m := o.stores.At(s.url()), o.iceberg.of(t.Dir())
	opened, err := iceberg.Open(TableFiles{store, t.Dir()}, t.Metadata)
	o.must(err)
	var names []string
	o.must(opened.CurrentNames(func(name string) { names = append(names, name) }))
	name := oneOf(o.rand, slices.DeleteFunc(names, iceberg.IsSidecar)...)
	key := t.Dir() + name
	content := o.object(key)
	o.t.Log("   ", name)
	if iceberg.IsDataFile(name) {
		for row, err := range datafiletest.Read(content) {
			o.must(err)
			topic, value := s.byID(t.Topic), string(row.Value)
			if s.Newest().Stored(t.Topic) == nil || topic.compacted || !slices.ContainsFunc(topic.records, func(r ackedRecord) bool { return r.value == value }) {
				m.givenUp[value] = true
			}
		}
	}
	o.must(store.Delete(o.t.Context(), key))
	s.expectCondition(health.TableFilesMissing)
	o.repairAsAdvised(t)
	s.Await("the end of the finding", func() bool { return !s.HasCondition(health.TableFilesMissing) })
	o.must(store.Put(o.t.Context(), key, int64(len(content)), bytes.NewReader(content)))
	return true
}

// repairAsAdvised adds --allow-erased if the repair asks for it, which only an erasure by time can cause here.
func (o *operator) repairAsAdvised(t *cluster.Table) {
	s := o.owner()
	task := RunTableTask(s.c, s.client, admincall.RepairTable, TableTaskFor(s.c, t))
	if task.Error == "" {
		return
	}
	if !o.erasedByTime || task.Error != admincall.ErrMayRefillErased.Error() {
		o.t.Fatalf("repair: %s", task.Error)
	}
	req := TableTaskFor(s.c, t)
	req.AllowErased = true
	o.runTableTask(admincall.RepairTable, req)
}

// lateCopy stores the files that another cluster writes.
type lateCopy struct {
	TableFiles
	model    *tableModel
	halfDone bool // it lacks the metadata files
}

func (c lateCopy) Write(name string, data []byte) error {
	if _, metadata, _ := iceberg.ParseName(name); metadata && c.halfDone {
		return nil
	}
	c.model.foreign = append(c.model.foreign, name)
	return c.Store.Put(context.Background(), c.Dir+name, int64(len(data)), bytes.NewReader(data))
}

// copyTableLate adds a few versions of a source that has gone on since the restore, and has deleted all rows.
func (o *operator) copyTableLate() bool {
	s, t := o.owner(), o.anyTable()
	origin := s.Newest().Origin
	if t == nil || origin == nil {
		return false
	}
	other, err := iceberg.Open(lateCopy{TableFiles{o.stores.At(s.url()), t.Dir()}, o.iceberg.of(t.Dir()), o.rand.IntN(2) == 0}, t.Metadata)
	o.must(err)
	for range 1 + o.rand.IntN(4) {
		other, err = other.Commit(iceberg.Change{Location: origin.Source + "/" + path.Clean(t.Dir()), Now: Epoch, DeleteBefore: Epoch, Rand: o.rand})
		o.must(err)
	}
	return true
}
