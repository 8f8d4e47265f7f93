package simtest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
)

func TestTableFollowsANewMirror(t *testing.T) {
	t.Run("end-drill", func(t *testing.T) {
		a, b := newMirrorSites(t, 1)
		b.enableTable()
		b.beginDrill()
		b.wantRows("first drill")
		a.write("t", "x")
		a.write("t", "y")
		call(b, admincall.LinkEndDrill, admincall.LinkSelection{Name: "l"})
		b.wantOnlyTable("0first 1drill 1x 2y", 1)
	})
	t.Run("deleted mirror", func(t *testing.T) {
		a, b := newMirrorSites(t, 1)
		b.enableTable()
		b.wantRows("first")
		b.deleteTopic("t")
		a.write("t", "x")
		b.wantOnlyTable("0first 1x", 0)
	})
	t.Run("old primary", func(t *testing.T) {
		a, b := newMirrorSites(t, 1)
		a.enableTable()
		b.wantPromoted(admincall.LinkPromoteRequest{Force: true, NoFence: true})
		a.write("t", "uncopied")
		a.wantRows("first uncopied")
		b.write("t", "x")
		a.link()
		call(a, admincall.LinkDemote, admincall.LinkSelection{Name: "l"})
		a.wantOnlyTable("0first 1uncopied 1x", 1)
	})
}

// wantOnlyTable checks that the cluster has one table, of topic t, with rows such as "0a": an offset and a value.
func (s *site) wantOnlyTable(want string, diverged int64) {
	s.t.Helper()
	table := func() *cluster.Table { return s.image().SortedTables()[0] }
	s.await("the rows "+want, func() bool { return table().Rows >= int64(len(strings.Fields(want))) })
	s.RunFor(2 * time.Second)
	rows, err := actortest.TableRows(s.Objects.At(actortest.ObjectStoreURL), table())
	var got []string
	for _, row := range rows {
		got = append(got, fmt.Sprint(row.Offset, string(row.Value)))
	}
	slices.Sort(got)
	if p := table().Progress; err != nil || strings.Join(got, " ") != want || p.Diverged != diverged || p.Missed != 0 {
		s.t.Fatalf("the table has %q, expected %q; %+v, %v", got, want, p, err)
	}
	if im := s.image(); len(im.Tables) != 1 || table().Topic != im.Topics["t"].StoredAs() {
		s.t.Fatalf("%d tables; %+v", len(im.Tables), table())
	}
}
