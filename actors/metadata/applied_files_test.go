package metadata

import (
	"slices"
	"strconv"
	"testing"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kerror"
)

var (
	fileIsNew     = message.FileRecorded{New: true}
	fileIsApplied = message.FileRecorded{Applied: true}
	fileIsUnknown = message.FileRecorded{}
)

func (l *leader) expectFile(t *testing.T, f cluster.AppliedFile, want message.FileRecorded) {
	t.Helper()
	if out := l.run(message.CmdRecordFile, f); out.body != want {
		t.Errorf("%+v: got %+v (%s), want %+v", f, out.body, out.text, want)
	}
}

// restoredFrom returns the leader of a new cluster that was restored from an image.
func restoredFrom(t *testing.T, lost *cluster.Image) *leader {
	t.Helper()
	exported, _, _ := Export(lost)
	from, err := Import(exported)
	if err != nil {
		t.Fatal(err)
	}
	nodes := []*cluster.Node{{ID: 1, Replica: 1, Supports: cluster.OwnSupport()}}
	snapshot, _, err := Restore(InitialSnapshot("new", nodes), from, cluster.Origin{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	l := newLeader(t, 1)
	if l.image, err = Import(snapshot); err != nil {
		t.Fatal(err)
	}
	return l
}

func TestFileIsNewOnlyOnce(t *testing.T) {
	t.Parallel()
	l := newLeader(t, 1)
	nodes := []*cluster.Node{{ID: 1, Replica: 1, Supports: cluster.OwnSupport()}}
	var err error
	if l.image, err = Import(InitialSnapshot("c", nodes)); err != nil {
		t.Fatal(err)
	}
	l.expectFile(t, cluster.AppliedFile{Digest: "a"}, fileIsNew)
	l.expectFile(t, cluster.AppliedFile{Digest: "b", AtStart: true}, fileIsNew)
	l.expectFile(t, cluster.AppliedFile{Digest: "a", AtStart: true}, fileIsApplied)

	l = restoredFrom(t, l.image)
	l.expectFile(t, cluster.AppliedFile{Digest: "b", AtStart: true}, fileIsApplied)
	l.expectFile(t, cluster.AppliedFile{Digest: "c", AtStart: true}, fileIsNew)
}

// An earlier release may have applied the file that a container starts with.
func TestFileIsUnknownAfterAnUpgrade(t *testing.T) {
	t.Parallel()
	l := newLeader(t, 1)
	l.image.AppliedFiles = cluster.AppliedFiles{}
	l.image.Levels[cluster.ChronikVersion] = int16(cluster.Level5)
	if out := l.run(message.CmdRecordFile, cluster.AppliedFile{Digest: "a"}); out.code != kerror.UnsupportedVersion {
		t.Errorf("at level 5: %v", out.code)
	}
	restoredFrom(t, l.image).expectFile(t, cluster.AppliedFile{Digest: "a", AtStart: true}, fileIsUnknown)

	l.image.Levels[cluster.ChronikVersion] = int16(cluster.Level6)
	l.expectFile(t, cluster.AppliedFile{Digest: "by hand"}, fileIsUnknown)
	l.expectFile(t, cluster.AppliedFile{Digest: "a", AtStart: true}, fileIsUnknown)
	l.expectFile(t, cluster.AppliedFile{Digest: "b", AtStart: true}, fileIsNew)
}

func TestLeastRecentlyAppliedFileIsForgotten(t *testing.T) {
	t.Parallel()
	var files cluster.AppliedFiles
	for i := range cluster.MaxAppliedFiles {
		files.Digests = append(files.Digests, strconv.Itoa(i))
	}
	got := files.With(cluster.AppliedFile{Digest: "0"}).With(cluster.AppliedFile{Digest: "new"})
	if want := slices.Concat(files.Digests[2:], []string{"0", "new"}); !slices.Equal(got.Digests, want) {
		t.Errorf("%d digests, from %s on", len(got.Digests), got.Digests[0])
	}
}
