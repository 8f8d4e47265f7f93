package metadata

import (
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kerror"
	"chronik/protocol/must"
)

func TestFirstObjectStoreIsRecordedAtLevel3(t *testing.T) {
	d := &decider{im: draft(emptyImage())}
	claim := func(marker string) decision {
		return d.decide(message.CmdSetObjectStore, must.JSON(cluster.ObjectStore{Marker: marker, URL: "s3://bucket"}))
	}
	d.im.Levels[cluster.ChronikVersion] = int16(cluster.Level2)
	if out := claim("early"); out.code != kerror.UnsupportedVersion {
		t.Errorf("at level 2: %+v", out)
	}
	d.im.Levels[cluster.ChronikVersion] = int16(cluster.Level3)
	for _, marker := range []string{"", "first", "second"} {
		claim(marker)
	}
	s, err := decodeSnapshot(makeSnapshot(d.im, birthPosition, &pb.ConfState{}).encode())
	if err != nil {
		t.Fatal(err)
	}
	if got := s.image().ObjectStore; got == nil || got.Marker != "first" || len(d.out) != 1 {
		t.Errorf("recorded %+v in %d records", got, len(d.out))
	}
}
