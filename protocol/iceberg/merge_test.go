package iceberg

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
)

const testLimit = 64 << 20

// workload returns the file that one of three writers adds in the minute before now.
type workload func(r *rand.Rand, now time.Time, writer int) DataFile

func timely(rows func(r *rand.Rand, writer int) int64) workload {
	return func(r *rand.Rand, now time.Time, writer int) DataFile {
		return sized(rows(r, writer), now.Add(-time.Minute), now)
	}
}

// scattered has up to most rows in a file, with random timestamps from the past days.
func scattered(most int64, days time.Duration) workload {
	return func(r *rand.Rand, now time.Time, _ int) DataFile {
		times := make([]time.Time, 1+r.Int64N(most))
		for i := range times {
			times[i] = now.Add(-time.Duration(r.Int64N(int64(days * day))))
		}
		return sized(int64(len(times)), slices.MinFunc(times, time.Time.Compare), slices.MaxFunc(times, time.Time.Compare))
	}
}

var steady = timely(func(r *rand.Rand, _ int) int64 { return 20 + r.Int64N(10) })

// history runs the planner on the live files alone, which is fast enough for a month.
type history struct {
	live            []entry
	sequence        int64
	sequences       []int64 // at the end of each minute
	added, rewrites int64   // rows
}

func (h *history) add(f DataFile, sequence int64) {
	h.live = append(h.live, entry{DataFile: f, sequence: sequence, fileSequence: h.sequence})
}

func (h *history) mergeAll(t *testing.T, now time.Time, limit int64) {
	p := planner{limit: limit, today: dayOf(now.UnixMicro())}
	if n := len(h.sequences); n >= 60 {
		p.quiet = h.sequences[n-60]
	}
	for chosen := p.plan(h.live); chosen != nil; chosen = p.plan(h.live) {
		var files []DataFile
		var size, sequence int64
		for _, c := range chosen {
			files = append(files, c.DataFile)
			size += c.Size
			sequence = max(sequence, c.sequence)
			h.live = slices.DeleteFunc(h.live, func(e entry) bool { return &e.Columns[0] == &c.Columns[0] })
		}
		if len(files) < 2 || len(files) > 10 || size > limit {
			t.Fatalf("merging %d files of %d bytes", len(files), size)
		}
		h.sequence++
		h.add(join(files), sequence)
		h.rewrites += join(files).Rows
	}
}

func TestMergesKeepFilesFew(t *testing.T) {
	suite.Require(t, suite.Integration)
	for name, c := range map[string]struct {
		workload workload
		inOrder  bool
	}{
		"steady":     {steady, true},
		"one busy":   {timely(func(r *rand.Rand, w int) int64 { return 1 + r.Int64N([]int64{2, 20, 500}[w]) }), true},
		"heavy tail": {timely(func(r *rand.Rand, _ int) int64 { return int64(math.Pow(1000, r.Float64())) }), true},
		"one lags": {func(r *rand.Rand, now time.Time, w int) DataFile {
			return steady(r, now.Add(-time.Duration(w/2)*5*day), w)
		}, true},
		"two days":  {scattered(3, 2), false},
		"a month":   {scattered(1, 30), false},
		"ten years": {scattered(2, 3650), false},
	} {
		t.Run(name, func(t *testing.T) {
			r := rand.New(rand.NewPCG(1, 0))
			var h history
			for minute := range 30 * 24 * 60 {
				now := epoch.Add(time.Duration(minute)*time.Minute + 90*time.Second)
				days := minute / (24 * 60)
				// To save time, only the first day has files in every minute.
				if days == 0 || minute%20 == 0 {
					h.sequence++
					for writer := range 3 {
						f := c.workload(r, now, writer)
						h.add(f, h.sequence)
						h.added += f.Rows
					}
					if len(h.live) >= 50+5*days {
						t.Fatalf("%d files in minute %d", len(h.live), minute)
					}
					h.mergeAll(t, now, testLimit)
				}
				h.sequences = append(h.sequences, h.sequence)
			}
			pruned := int64(0)
			for _, e := range h.live {
				if days := e.days(); days.last-days.first <= 1 {
					pruned += e.Rows
				}
			}
			if h.rewrites > 7*h.added {
				t.Errorf("%d rows were rewritten for %d", h.rewrites, h.added)
			}
			if c.inOrder && (pruned < h.added*99/100 || len(h.live) > 3*30) {
				t.Errorf("%d files, and %d of %d rows in those of one day or night", len(h.live), pruned, h.added)
			}
		})
	}
}

func TestMergesFillFilesToTheLimit(t *testing.T) {
	const limit = 100_000
	r := rand.New(rand.NewPCG(1, 0))
	var h history
	for range 500 {
		h.sequence++
		f := sized(1+r.Int64N(900), epoch, epoch)
		h.add(f, h.sequence)
		h.added += f.Rows
		h.mergeAll(t, epoch, limit)
	}
	small := slices.DeleteFunc(h.live, func(e entry) bool { return e.Size > limit/2 })
	if len(small) > 10 || h.rewrites > 2*h.added {
		t.Fatalf("%d small files, and %d rows rewritten for %d", len(small), h.rewrites, h.added)
	}
}

// Replayed history keeps its days, however fast they pass.
func TestReplayKeepsDays(t *testing.T) {
	var h history
	for i := range 600 {
		h.sequence++
		at := epoch.Add(time.Duration(i/6-200) * day)
		h.add(sized(10, at, at), h.sequence)
		h.mergeAll(t, epoch, testLimit)
	}
	if len(h.live) > 110 || slices.ContainsFunc(h.live, func(e entry) bool { return e.spec() != daySpec }) {
		t.Fatalf("%d files for 100 days, or days are mixed", len(h.live))
	}
}

func (f *fixture) mergeAll() (merges int) {
	for m := f.merged(testLimit); m != nil; m = f.merged(testLimit) {
		f.commit(Change{Merged: m, ExpireBefore: f.now.Add(-10 * time.Minute)})
		merges++
	}
	return merges
}

func TestCostOfCommits(t *testing.T) {
	suite.Require(t, suite.Integration)
	for _, size := range []int{0, 100_000} {
		f := newFixture(t, 1)
		var files []DataFile
		for i := range size {
			at := epoch.Add(time.Duration(i-size) * time.Minute)
			files = append(files, f.file(testLimit/50, at, at))
		}
		f.append(files...)
		f.dir.calls, f.dir.bytes = 0, 0
		commits := 0
		for range 300 {
			f.now = f.now.Add(5 * time.Minute)
			c := Change{ExpireBefore: f.now.Add(-10 * time.Minute), DeleteBefore: epoch.Add(-365 * day)}
			for writer := range 3 {
				c.Append = append(c.Append, f.named(steady(f.rand, f.now.Add(-30*time.Second), writer)))
			}
			f.commit(c)
			commits += 1 + f.mergeAll()
			if small := f.table.Totals().Files - int64(size); small >= 50 {
				t.Fatalf("%d small files", small)
			}
		}
		manifests := len(f.manifests(f.table.meta.current()))
		if f.dir.calls > 10*commits || f.dir.bytes > 100_000*commits || manifests > 20 {
			t.Errorf("%d commits took %d calls and %d bytes, and left %d manifests", commits, f.dir.calls, f.dir.bytes, manifests)
		}
	}
}

func TestSealedFilesAreMerged(t *testing.T) {
	f := newFixture(t, 1)
	for range 10 {
		var files []DataFile
		for range 100 {
			files = append(files, f.file(10, epoch, epoch))
		}
		f.append(files...)
	}
	f.mergeAll()
	if totals := f.table.Totals(); totals.Files > 30 || totals.Rows != 10_000 {
		t.Fatalf("got %+v", totals)
	}
}

func TestQuietDayIsFinished(t *testing.T) {
	f := newFixture(t, 1)
	f.now = epoch.Add(day - time.Minute)
	for range 7 {
		f.append(f.file(10, f.now, f.now))
	}
	for _, c := range []struct {
		wait  time.Duration
		files int64
	}{{0, 7}, {30 * time.Minute, 7}, {time.Hour, 1}} {
		f.now = f.now.Add(c.wait)
		f.mergeAll()
		if f.table.Totals().Files != c.files {
			t.Fatalf("%d files at %v", f.table.Totals().Files, f.now)
		}
	}
}
