package tier

import (
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/protocol/kafka"
	"chronik/wal/remote"
)

var testDir = Dir{Topic: kafka.TopicID{0xfb, 0xff, 3}, Partition: 7, Group: 12, Generation: 0}

// leader changes a state as a partition's leader does, with its pages in memory.
type leader struct {
	t     *testing.T
	state *State
	start int64
	pages map[string][]remote.Object
	log   []Change
}

func (l *leader) apply(c Change) {
	if !l.state.Allows(&c, l.start) {
		l.t.Fatalf("%+v is not allowed in %+v", c, l.state)
	}
	c.Seq = l.state.Value().Seq + 1
	l.state, l.log = l.state.Apply(&c, l.start), append(l.log[max(0, len(l.log)-50):], c)
}

func (l *leader) upload() {
	base := l.state.Value().End
	o := remote.Object{Base: base, Next: base + 10, Bytes: 1 << 30, Size: 1 << 30, IndexSize: 1 << 20,
		Batches: 1 << 20, MaxTimestamp: 1 << 41, Hash: "0123456789abcdef0123456789abcdef"}
	o.Key = testDir.KeyOf(&o, 0, uint64(o.Base/100))
	l.apply(Change{Append: &o})
}

func (l *leader) tidy() {
	for len(l.state.Objects) > 0 && l.state.Objects[0].IsPage() {
		l.apply(Change{Replace: l.pages[l.state.Objects[0].Key]})
	}
	for rows := l.state.Foldable(testDir); rows != nil; rows = l.state.Foldable(testDir) {
		first, _ := ParseKey(rows[0].Key)
		page, _ := remote.EncodePage(rows)
		page.Key = testDir.KeyOf(&page, first.Level+1, first.Era)
		l.pages[page.Key] = rows
		l.apply(Change{Replace: []remote.Object{page}})
	}
}

func (l *leader) check() {
	next := l.start / 10 * 10
	load := func(page remote.Object) ([]remote.Object, error) { return l.pages[page.Key], nil }
	err := l.state.Walk(l.start, load, func(o remote.Object) error {
		if k, ok := ParseKey(o.Key); !ok || l.state.Expired(k, l.start) || (!o.IsPage() && o.Base != next) {
			l.t.Fatalf("%s follows offset %d, with the log start at %d", o.Key, next, l.start)
		}
		if !o.IsPage() {
			next = o.Next
		}
		return nil
	})
	if err != nil || next != l.state.End || l.state.Bytes() != (next/10-l.start/10)<<30 {
		l.t.Fatalf("objects end at %d of %d, with %d bytes (%v)", next, l.state.End, l.state.Bytes(), err)
	}
	for i := range l.log {
		if l.state.Apply(&l.log[i], l.start) != l.state {
			l.t.Fatalf("%+v takes effect twice", l.log[i])
		}
	}
}

func TestStateStaysSmall(t *testing.T) {
	suite.Require(t, suite.Integration)
	l, random, largest := &leader{t: t, pages: map[string][]remote.Object{}}, rand.New(rand.NewPCG(1, 1)), 0
	for range 100 {
		for range 1050 {
			l.upload()
			if l.state.End%160 == 0 {
				l.tidy()
			}
		}
		l.start += random.Int64N(1000)
		l.state = l.state.Trim(l.start)
		l.tidy()
		b, err := json.Marshal(l.state)
		if err != nil {
			t.Fatal(err)
		}
		largest = max(largest, len(b))
	}
	l.check()
	t.Logf("%d objects, at most %d bytes", (l.state.End-l.start)/10, largest)
	if largest > 40<<10 {
		t.Error("the state is too large")
	}
}

func TestAllows(t *testing.T) {
	l := &leader{t: t}
	l.upload()
	l.upload()
	l.apply(Change{LocalStart: 10})
	for what, c := range map[string]Change{
		"a gap":                     {Append: &remote.Object{Base: 21, Next: 30}},
		"an overlap":                {Append: &remote.Object{Base: 10, Next: 30}},
		"deleting without upload":   {LocalStart: 21},
		"replacing part of a row":   {Replace: []remote.Object{{Base: 0, Next: 15}}},
		"disabling below the start": {Disable: true},
	} {
		if l.state.Allows(&c, 5) {
			t.Errorf("%s is allowed", what)
		}
	}
	inherited := l.state.Inherit("s3://old")
	if inherited.LocalStart != 20 || inherited.Objects[1].Store != "s3://old" || l.state.Objects[1].Store != "" {
		t.Errorf("%+v inherits %+v", inherited, l.state)
	}
}

func FuzzParseKey(f *testing.F) {
	want := Key{testDir, 5, 9, "0f", 2, 1000007, 3}
	if got, ok := ParseKey(want.String()); !ok || !reflect.DeepEqual(got, want) {
		f.Fatalf("%s is parsed as %+v", want, got)
	}
	for _, foreign := range []string{want.String() + ".tmp", "x" + want.String(), Prefix + "README",
		want.Dir.String()} {
		if _, ok := ParseKey(foreign); ok {
			f.Errorf("%s is accepted", foreign)
		}
	}
	f.Add(want.String())
	f.Fuzz(func(t *testing.T, text string) {
		if k, ok := ParseKey(text); ok && k.String() != text {
			t.Errorf("%q is parsed as %s", text, k)
		}
	})
}
