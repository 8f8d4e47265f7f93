package metadata

import (
	"bytes"
	"fmt"
	"reflect"
	"testing"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/protocol/sasl"
)

func TestStoredUsers(t *testing.T) {
	var ids byte
	d := &decider{im: emptyImage(), newID: func() kafka.TopicID { ids++; return kafka.TopicID{15: ids} }}
	change := func(user string, deleted bool) kerror.Code {
		credential := sasl.NewCredential(sasl.SHA256, []byte("salt"), []byte{ids}, sasl.MinIterations)
		out := d.alterUsers(&message.AlterUsers{
			Changes: []message.UserChange{{User: user, Delete: deleted, Credential: credential}}})
		if out.code != kerror.None {
			return out.code
		}
		return out.body.(message.UserResults).Results[0].Code
	}
	if code := change("ann", false); code != kerror.UnsupportedVersion || len(d.out) > 0 {
		t.Fatalf("at feature level 1: %v, %d records", code, len(d.out))
	}
	d.im.Levels[cluster.ChronikVersion] = int16(cluster.Level2)
	var seen []uint64
	for _, deleted := range []bool{false, false, true, false} {
		_ = change("ann", deleted)
		if !deleted {
			seen = append(seen, d.im.Users.Find("ann", sasl.SHA256).ID)
		}
	}
	if seen[0] != seen[1] || seen[1] == seen[2] {
		t.Errorf("ids %v: a new password must keep the id, and a new user must not", seen)
	}
	s := makeSnapshot(d.im, birthPosition, nil)
	if readable := s.readable(); bytes.Contains(readable, []byte("Key")) || !bytes.Contains(readable, []byte("ann")) {
		t.Errorf("the readable file must have users without keys:\n%s", readable)
	}
	if back, err := decodeSnapshot(s.encode()); err != nil || !reflect.DeepEqual(back.image().Users, d.im.Users) {
		t.Errorf("users do not survive a snapshot: %v", err)
	}
	for i := range MaxUsers - 1 {
		d.im.Users.ByName[fmt.Sprint(i)] = d.im.Users.ByName["ann"]
	}
	if change("bob", false) != kerror.PolicyViolation || change("ann", false) != kerror.None {
		t.Error("at the limit, a new user must be refused and a new password accepted")
	}
}
