package lagcause

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// TestDiagnose has the cases in which a cause must not be named, and the arithmetic. The causes themselves are tested with
// real clients, in cmd/internal/e2e/operator.
func TestDiagnose(t *testing.T) {
	open := &Transaction{ProducerID: 7, Offset: 100, Age: time.Minute}
	for name, c := range map[string]struct {
		change func(*Facts, *Partition)
		want   string
	}{
		"no rates":      {func(*Facts, *Partition) {}, "{unknown "},
		"fresh records": {func(_ *Facts, p *Partition) { p.Age = time.Second }, "{keeping_up "},
		"offline":       {func(_ *Facts, p *Partition) { p.End, p.Unread = -1, -1 }, "{unavailable "},
		"lost, no lag":  {func(f *Facts, p *Partition) { p.Unread, f.Expired = 0, map[string]int64{"t": 3} }, "[{expired up to 3 records"},
		"no offset":     {func(_ *Facts, p *Partition) { p.Offset = -1 }, "{no_offset "},
		"scaling out": {func(f *Facts, p *Partition) { p.Joins, f.Members = 3, make([]Member, 3) },
			"{unknown "},
		"read_uncommitted": {func(_ *Facts, p *Partition) { p.Transaction = open }, "{unknown "},
		"far before a transaction": {func(f *Facts, p *Partition) { p.Transaction, p.Next, f.Members[0].ReadCommitted = open, 50, true },
			"{unknown "},
		"hidden transaction": {func(f *Facts, p *Partition) { p.Transaction, f.Members[0].ReadCommitted = open, true },
			"transaction of producer 7 has been open for 1m0s"},
		"working off a fetch": {func(f *Facts, _ *Partition) { f.Members[0].Silent = time.Hour }, "{unknown "},
		"fetches unknown":     {func(_ *Facts, p *Partition) { p.Stalled = time.Hour }, "{stalled "},
		"catching up": {func(f *Facts, p *Partition) { f.Consumed["t"], p.Produced = 20, 10 },
			"reads 20 records/s of t, and producers write 10; it catches up in about 1m40s"},
		"losing": {func(f *Facts, p *Partition) { f.Consumed["t"], p.Produced, p.Retention = 5, 10, time.Hour },
			"retention.ms deletes unread records in about 1h58m"},
		"below the log start": {func(_ *Facts, p *Partition) { p.Unread, p.Deleted = 0, 7 }, "[{deleted retention or a trim (it is unknown which) deleted 7 offsets"},
		"no metadata":         {func(f *Facts, p *Partition) { p.Unread, f.Incomplete = 0, true }, "[{unknown "},
		"just stopped":        {func(f *Facts, p *Partition) { f.Members, p.Owners, f.Consumed["t"] = nil, nil, 20 }, "{no_members "},
		"between two checkpoints": {func(f *Facts, p *Partition) {
			f.Members, f.CommitInterval, f.Consumed["t"] = nil, time.Minute, 20
			p.Owners, p.Stalled, p.Produced = nil, time.Minute, 20
			f.KeepsUp = []string{"t"}
		}, "{keeping_up "},
		"crashing at once":     {func(f *Facts, _ *Partition) { f.Members, f.Partitions, f.JoinsWithoutCommit = nil, nil, 3 }, "{restarting "},
		"behind the log start": {func(_ *Facts, p *Partition) { p.Offset, p.Stalled = 10, 100*time.Hour }, "stayed at offset 10 for 4 days"},
		"may have skipped": {func(f *Facts, p *Partition) { p.Unread, p.Overtaken, f.Expired = 0, true, map[string]int64{"t": 3} },
			"group reset g --topic t:0 --to-start"},
		"rates leave out a partition without an offset": {func(f *Facts, p *Partition) {
			f.Consumed["t"], p.Produced = 1, 2
			f.Partitions = append(f.Partitions, Partition{Topic: "t", Index: 1, Offset: -1, End: 10, Unread: 10, Produced: 4})
		}, "reads 1 records/s of t-0, and producers write 2"},
		"a slow topic beside a busy one": {func(f *Facts, p *Partition) {
			f.Consumed["t"], p.Produced = 1, 2
			f.Consumed["busy"], f.KeepsUp = 10_000, []string{"busy"}
			f.Partitions = append(f.Partitions, Partition{Topic: "busy", End: 25_000, Unread: 25_000, Owners: []int{0}, Produced: 10_000})
		}, "too slow: it reads 1 records/s of t,"},
		"a slow partition beside a busy one": {func(f *Facts, p *Partition) {
			f.Consumed["t"], p.Consumed, p.Produced = 10_001, 1, 2
			f.Partitions = append(f.Partitions, Partition{Topic: "t", Index: 1, End: 5000, Unread: 5000, Owners: []int{0}, Produced: 10_000})
		}, "too slow in some partitions: it reads 1 records/s of t-0, and producers write 2"},
		"a slow member beside one that catches up": {func(f *Facts, p *Partition) {
			f.Consumed["t"], p.Consumed, p.Produced, f.Members = 21, 1, 2, []Member{{Assigned: 1}, {Assigned: 1}}
			f.Partitions = append(f.Partitions, Partition{Topic: "t", Index: 1, End: 5000, Unread: 5000, Age: time.Hour, Owners: []int{1}, Consumed: 20})
		}, "too slow in some partitions: it reads 1 records/s of t-0"},
		"a slow topic beside one that catches up": {func(f *Facts, p *Partition) {
			f.Consumed["t"], f.Consumed["u"], p.Produced = 1, 20, 2
			f.Partitions = append(f.Partitions, Partition{Topic: "u", End: 5000, Unread: 5000, Age: time.Hour, Owners: []int{0}})
		}, "too slow: it reads 1 records/s of t,"},
		"growth before a commit": {func(f *Facts, p *Partition) {
			p.Offset, p.Subscribed = -1, true
			f.Partitions = append(f.Partitions, Partition{Topic: "t", Index: 1, Offset: -1, End: 10, Unread: 10, Subscribed: true})
		}, "--topic t:0,1 --to-start"},
		"growth beside a quiet topic": {func(f *Facts, p *Partition) {
			p.Owners, p.Subscribed = nil, true
			f.Partitions = append(f.Partitions, Partition{Topic: "quiet", Offset: -1, End: 10, Unread: 10, Subscribed: true, Owners: []int{0}})
		}, "restart one consumer, so that the group rebalances; some clients do not notice new partitions []} {no_offset "},
		"a member that takes turns": {func(f *Facts, p *Partition) {
			f.Consumed["t"], p.Consumed, p.Produced = 21, 1, 2
			f.Partitions = append(f.Partitions, Partition{Topic: "t", Index: 1, End: 5000, Unread: 5000, Age: time.Hour, Owners: []int{0}, Consumed: 20})
		}, "{catching_up "},
		"old timestamps":   {func(f *Facts, p *Partition) { f.Consumed["t"], p.Produced = 200, 200 }, "{keeping_up "},
		"restarts, no lag": {func(f *Facts, p *Partition) { p.Unread, f.JoinsWithoutCommit = 0, 3 }, "{caught_up "},
		"stopped before a commit": {func(f *Facts, p *Partition) { f.Members, p.Owners, p.Offset = nil, nil, -1 },
			"group reset g --topic t:0 --to-start"},
		"hung before a commit": {func(f *Facts, p *Partition) { f.Members[0].Silent, p.Stalled, p.Offset = time.Hour, time.Hour, -1 },
			"group reset g --topic t:0 --to-start"},
		"stuck on one record":     {func(f *Facts, p *Partition) { p.Unread, p.Stalled, f.KeepsUp = 1, time.Hour, []string{"t"} }, "{stalled "},
		"perhaps a marker":        {func(_ *Facts, p *Partition) { p.Unread, p.Stalled, p.Age = 1, time.Hour, -1 }, "{unknown "},
		"emptied before a commit": {func(_ *Facts, p *Partition) { p.Offset, p.Unread = -1, 0 }, "unknown whether it read the deleted records"},
		"a quiet, emptied partition": {func(f *Facts, p *Partition) {
			p.Unread = 0
			f.Partitions = append(f.Partitions, Partition{Topic: "t", Index: 1, Offset: -1, End: 500})
		}, "{caught_up the group has nothing left to read; it has no offset in t-1"},
		"broken topology": {func(f *Facts, _ *Partition) { f.State = "NotReady" }, "topology is not ready"},
		"even":            {func(f *Facts, p *Partition) { f.Consumed["t"], p.Produced = 10, 10 }, "it does not catch up"},
	} {
		f := Facts{Group: "g", State: "Stable", Measured: true, Members: []Member{{Assigned: 1}}, Consumed: map[string]float64{},
			Partitions: []Partition{{Topic: "t", Offset: 100, Next: 100, End: 1100, Unread: 1000, Age: time.Minute, Owners: []int{0}, Produced: -1}}}
		c.change(&f, &f.Partitions[0])
		if got := fmt.Sprint(Diagnose(f)); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %q", name, got, c.want)
		}
	}
}
