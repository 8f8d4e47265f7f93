package metadata

import (
	"bytes"
	"encoding/base64"
	"reflect"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/protocol/provision"
	"chronik/protocol/sasl"
	"chronik/wal"
)

func TestSecuritySteps(t *testing.T) {
	t.Parallel()
	setup := provision.Setup{Certificate: []byte("certificate"), Key: []byte("private key"), Administrator: "admin",
		Credentials: []sasl.Credential{{Hash: sasl.SHA512}}}
	enable := message.EnableSecurity{Setup: setup, Nodes: []kafka.NodeID{1}}
	if out := newLeader(t, 1).run(message.CmdEnableSecurity, enable); out.code != kerror.UnsupportedVersion {
		t.Errorf("at level 1: %v", out.code)
	}
	other := enable
	other.Certificate = []byte("other")
	remove := message.AlterUsers{Changes: []message.UserChange{
		{User: "admin", Delete: true, Credential: setup.Credentials[0]}}}
	l := newLevel2Leader(t)
	for _, step := range []struct {
		name    string
		kind    message.CommandKind
		body    any
		code    kerror.Code
		entries int
	}{
		{"close first", message.CmdClosePlaintext, nil, kerror.InvalidRequest, 0},
		{"a node is not prepared", message.CmdEnableSecurity, message.EnableSecurity{Setup: setup}, kerror.InvalidRequest, 0},
		{"enable", message.CmdEnableSecurity, enable, kerror.None, 1},
		{"another CA", message.CmdEnableSecurity, other, kerror.InvalidRequest, 1},
		{"delete the administrator", message.CmdAlterUsers, remove, kerror.None, 1},
		{"close", message.CmdClosePlaintext, nil, kerror.None, 2},
		{"close again", message.CmdClosePlaintext, nil, kerror.None, 2},
		{"enable again", message.CmdEnableSecurity, enable, kerror.None, 2},
	} {
		if out := l.run(step.kind, step.body); out.code != step.code || len(l.log) != step.entries {
			t.Fatalf("%s: %v (%s), %d entries", step.name, out.code, out.text, len(l.log))
		}
	}
	s := makeSnapshot(l.image, wal.Position{Index: 9, Term: 1}, &pb.ConfState{})
	if bytes.Contains(s.readable(), []byte(base64.StdEncoding.EncodeToString(setup.Key))) {
		t.Error("metadata.json has the CA's key")
	}
	s, err := decodeSnapshot(s.encode())
	if err != nil {
		t.Fatal(err)
	}
	im := s.image()
	if !reflect.DeepEqual(im.Security, l.image.Security) || !im.Security.Closed || im.Security.Key == nil ||
		im.Users.Find("admin", sasl.SHA512) == nil {
		t.Errorf("restored %+v and users %+v", im.Security, im.Users)
	}
}
