package audit

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"chronik/actors/env"
	"chronik/protocol/acl"
	"chronik/wal"
	"chronik/wal/vfs"
	"chronik/wal/vfs/memfs"
)

var start = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

type stoppedClock struct{ env.Clock }

func (stoppedClock) Now() time.Time { return start }

func newTestKeeper(t *testing.T, fs vfs.FS, maxBytes int64) *keeper {
	t.Helper()
	e := &env.Env{FS: fs, Clock: stoppedClock{}, Log: slog.New(slog.DiscardHandler)}
	l, err := Open(e, metrics.NewSet(), "logs/audit.log", maxBytes)
	if err != nil {
		t.Fatal(err)
	}
	return newKeeper(l)
}

func readLines(t *testing.T, fs vfs.FS, name string) (lines []line) {
	t.Helper()
	b, err := wal.ReadFile(fs, name)
	if err != nil {
		t.Fatal(err)
	}
	for text := range bytes.Lines(b) {
		var l line
		if err := json.Unmarshal(text, &l); err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		lines = append(lines, l)
	}
	return lines
}

func denial(name string) Event {
	return Event{Kind: Denial, Principal: "User:a", Operation: acl.Read, Resource: acl.Topic, Name: name}
}

func TestRepeatsAreMerged(t *testing.T) {
	t.Parallel()
	fs := memfs.NewMem()
	k, forged := newTestKeeper(t, fs, 1<<20), "t\n{\"event\":\"login\"}"
	for range 5 {
		k.record(denial(forged), start)
		k.record(Event{Kind: Change, Name: "same"}, start)
	}
	k.endWindow()
	lines := readLines(t, fs, "logs/audit.log")
	if len(lines) != 7 || lines[0].Name != forged || lines[0].Repeats != 0 || lines[6].Repeats != 4 {
		t.Errorf("%+v", lines)
	}
	if d := k.insight.report("User:a", 0).Denials; len(d) != 1 || d[0].Count != 5 {
		t.Errorf("%+v", d)
	}
}

// TestFloodIsBounded: every event is written or counted, changes are always written, and memory stays bounded.
func TestFloodIsBounded(t *testing.T) {
	t.Parallel()
	const flood = 3000
	fs := memfs.NewMem()
	k := newTestKeeper(t, fs, 1<<30)
	for i := range flood {
		k.record(denial(fmt.Sprint(i, strings.Repeat("x", 4000))), start)
	}
	k.record(Event{Kind: Change}, start)
	k.endWindow()
	lines := readLines(t, fs, "logs/audit.log")
	change, last := lines[len(lines)-2], lines[len(lines)-1]
	if change.Kind != Change || last.Dropped == 0 || len(lines)-2+int(last.Dropped) != flood {
		t.Errorf("%d lines, %d dropped", len(lines), last.Dropped)
	}
	if kept := len(k.insight.report(acl.Everyone, 0).Denials); kept == 0 || kept*4000 > 2*maxDeniedBytes {
		t.Errorf("%d denials are kept", kept)
	}
	k.log.others.Add("", maxQueued-k.log.others.Load())
	if k.log.Record(denial("t")) || k.log.dropped.Get() != last.Dropped+1 {
		t.Error("a full queue took an event, or did not count it")
	}
}

func TestOneUserHidesNoDenialOfAnother(t *testing.T) {
	t.Parallel()
	k, long := newTestKeeper(t, memfs.NewMem(), 1<<30), strings.Repeat("x", 4000)
	for i := range 1200 {
		k.record(denial(fmt.Sprint(i, long)), start)
	}
	dropped, other := k.log.dropped.Get(), denial("other"+long)
	other.Principal = "User:b"
	k.record(other, start)
	if now := k.log.dropped.Get(); dropped == 0 || now != dropped {
		t.Errorf("%d events of one user are dropped, and %d of the other", dropped, now-dropped)
	}
}

func TestRotationAndRestart(t *testing.T) {
	t.Parallel()
	fs := memfs.NewMem()
	for i := range 20 {
		k := newTestKeeper(t, fs, 200)
		k.record(Event{Kind: Change, Name: fmt.Sprint(10 + i)}, start)
		k.endWindow()
	}
	var names string
	for _, suffix := range []string{".4", ".3", ".2", ".1", ""} {
		for _, l := range readLines(t, fs, "logs/audit.log"+suffix) {
			names += l.Name + " "
		}
	}
	if files, _ := fs.List("logs"); len(files) != 5 || names != "16 17 18 19 20 21 22 23 24 25 26 27 28 29 " {
		t.Errorf("%v hold %s", files, names)
	}
}
