package metadata

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/acl"
	"chronik/protocol/config"
	"chronik/protocol/kerror"
	"chronik/wal"
)

func join(group, user string) message.MemberChange {
	return message.MemberChange{Member: acl.Member{Group: group, User: user}}
}

func leave(group, user string) message.MemberChange {
	return message.MemberChange{Member: acl.Member{Group: group, User: user}, Remove: true}
}

// alterMembers returns the codes of the changes.
func (l *leader) alterMembers(changes ...message.MemberChange) (codes []kerror.Code) {
	out := l.run(message.CmdAlterMembers, message.AlterMembers{Changes: changes})
	if out.code != kerror.None {
		return []kerror.Code{out.code}
	}
	for _, r := range out.body.(message.AccessResults).Results {
		codes = append(codes, r.Code)
	}
	return codes
}

func TestMembersSurviveARestore(t *testing.T) {
	t.Parallel()
	l := newLeader(t, 1)
	l.image.Levels = map[string]int16{cluster.ChronikVersion: 5}
	if codes := l.alterMembers(join("a", "ann")); codes[0] != kerror.UnsupportedVersion || len(l.log) > 0 {
		t.Errorf("at level 5: %v, %d entries", codes, len(l.log))
	}
	l.image.Levels[cluster.ChronikVersion] = 6
	l.alterMembers(join("b", "ann"), join("a", "ann"), join("a", "ann"), join("a", "User:eve"), join("a", "bob"), join("c", "ann"))
	earlier := l.image
	l.alterMembers(leave("a", "bob"), leave("b", "ann"), leave("z", "ann"))
	if got := earlier.Rules().Members["User:ann"]; fmt.Sprint(got) != "[Group:a Group:b Group:c]" {
		t.Errorf("an earlier image has %v", got)
	}
	_, public, _ := Export(l.image) // a point without a backup key
	from, err := Import(public)
	if err != nil {
		t.Fatal(err)
	}
	initial := InitialSnapshot("new", []*cluster.Node{{ID: 1, Replica: 1, Supports: cluster.OwnSupport()}})
	snapshot, _, err := Restore(initial, from, cluster.Origin{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	im, err := Import(snapshot)
	if want := (acl.Members{"User:ann": {"Group:a", "Group:c"}}); err != nil || !reflect.DeepEqual(im.Rules().Members, want) {
		t.Errorf("restored %v, %v", im.Rules().Members, err)
	}
	l.alterMembers(leave("a", "ann"), leave("c", "ann"))
	if l.image.Access != nil {
		t.Errorf("%+v remains", l.image.Access)
	}
}

func TestMembersAreBounded(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		fits   int
		member func(i int) message.MemberChange
	}{
		"of a user": {acl.MaxGroups, func(i int) message.MemberChange { return join(fmt.Sprint(i), "ann") }},
		"in all":    {maxMembers, func(i int) message.MemberChange { return join("g", fmt.Sprint(i)) }},
		"bytes": {maxMemberBytes / 1024, func(i int) message.MemberChange {
			return join(strings.Repeat("g", 1024-len("Group:User:12345")), fmt.Sprintf("%05d", i))
		}},
	} {
		first := newMemberEdit(nil)
		for i := range c.fits {
			first.apply(c.member(i))
		}
		e := newMemberEdit(first.changed)
		extra := c.member(c.fits)
		removal := c.member(0)
		removal.Remove = true
		refused, removed := e.apply(extra), e.apply(removal)
		if added := e.apply(extra); refused.Code != kerror.PolicyViolation || removed.Code != kerror.None || added.Code != kerror.None {
			t.Errorf("%s: %+v, then %+v and %+v", name, refused, removed, added)
		}
	}
}

func TestRestoreOfTokenGroupsNeedsLevel6(t *testing.T) {
	t.Parallel()
	l := newLeader(t, 1)
	l.image.Levels = map[string]int16{cluster.ChronikVersion: 6}
	l.image.Nodes[1].Settings = cluster.EncodeSettings(map[string]string{config.KeyGroupsClaim: "groups"})
	l.image.Access = &cluster.Access{ACLs: (*acl.Set)(nil).With(acl.ACL{Principal: "Group:guests", Permission: acl.Deny})}
	l.image.UpdateTokenGroups()
	old := draft(l.image)
	old.Levels, old.Access = map[string]int16{cluster.ChronikVersion: 5}, nil
	if _, _, err := Restore(bytesOf(old), l.image, cluster.Origin{}, nil); !strings.Contains(fmt.Sprint(err), "groups of users") {
		t.Error(err)
	}
}

func TestTokenGroupsOutlastTheirNodes(t *testing.T) {
	t.Parallel()
	l := newLeader(t, 3)
	l.image.Levels = map[string]int16{cluster.ChronikVersion: 6}
	blank := bytesOf(l.image)
	row := *l.image.Nodes[2]
	row.Settings = cluster.EncodeSettings(map[string]string{config.KeyGroupsClaim: "groups"})
	deny := []acl.ACL{{Resource: acl.Topic, Pattern: acl.Literal, Name: "t", Principal: "Group:guests", Host: acl.Wildcard,
		Operation: acl.Read, Permission: acl.Deny}}
	apply(l.image, &record{Node: &row})
	apply(l.image, &record{Access: &accessRecord{Add: deny}})
	snapshot := makeSnapshot(l.image, wal.Position{Index: 10, Term: 1}, &pb.ConfState{Voters: []uint64{11, 12, 13}}).encode()
	r, err := Recover(11, snapshot, &wal.GroupState{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	im, err := Import(r.Snapshot)
	if err != nil || im.GroupsClaim() != "" || !im.TokenGroups {
		t.Fatalf("recovered %+v, %v", im, err)
	}
	restored, _, err := Restore(blank, im, cluster.Origin{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	im, err = Import(restored)
	if err != nil || !im.TokenGroups {
		t.Fatalf("restored %+v, %v", im, err)
	}
}

func TestMembersSurviveRecoveryAndSalvage(t *testing.T) {
	t.Parallel()
	l := newLeader(t, 3)
	l.image.Levels = map[string]int16{cluster.ChronikVersion: 6}
	l.alterMembers(join("a", "ann"), join("a", "bob"))
	snapshot := makeSnapshot(l.image, wal.Position{Index: 10, Term: 1}, &pb.ConfState{Voters: []uint64{11, 12, 13}}).encode()
	l.log = nil
	l.alterMembers(leave("a", "ann"))
	l.alterMembers(leave("a", "bob"))
	l.alterMembers(join("b", "ann"))
	var entries []wal.Entry
	for i, data := range l.log {
		entries = append(entries, wal.Entry{Index: wal.Index(11 + i), Term: 1, Type: wal.EntryNormal, Data: data})
	}
	const want = "map[User:ann:[Group:b]]"
	r, err := Recover(11, snapshot, &wal.GroupState{Entries: entries}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if im, err := Import(r.Snapshot); err != nil || fmt.Sprint(im.Rules().Members) != want {
		t.Errorf("recovered %+v, %v", im, err)
	}
	// A later change of a user makes up for a lost one.
	for lost := range 2 {
		s, err := Salvage(snapshot, entries[lost:])
		if err != nil || fmt.Sprint(s.Image.Rules().Members) != want || s.Skipped != (lost > 0) {
			t.Errorf("%d entries lost: %+v, %v", lost, s, err)
		}
	}
}
