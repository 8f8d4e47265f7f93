package metadata

import (
	"bytes"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kerror"
	"chronik/protocol/must"
	"chronik/wal"
)

func TestSessionsAreOnlyInSnapshots(t *testing.T) {
	d := &decider{im: emptyImage()}
	begin := must.JSON(cluster.SessionChange{ID: "id", Begin: &cluster.Session{User: "ann", Key: []byte("k"), Expiry: 9}})
	if out := d.decide(message.CmdAlterSessions, begin); out.code != kerror.UnsupportedVersion {
		t.Fatalf("below level 4: %+v", out)
	}
	d.im.Levels[cluster.ChronikVersion] = int16(cluster.Level4)
	d.decide(message.CmdAlterSessions, begin)
	s, err := decodeSnapshot(makeSnapshot(d.im, wal.Position{}, &pb.ConfState{}).encode())
	if err != nil || string(s.image().Sessions["id"].Key) != "k" {
		t.Fatalf("snapshot %+v, error %v", s, err)
	}
	whole, public, _ := Export(d.im)
	repaired, _ := (&Salvaged{Image: d.im}).Snapshot(wal.Position{})
	for _, data := range [][]byte{whole, public, repaired, s.readable()} {
		if bytes.Contains(data, []byte("Sessions")) {
			t.Errorf("sessions are in %s", data)
		}
	}
}
