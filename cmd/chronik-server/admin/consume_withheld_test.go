//go:build e2e

package admin

import (
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
)

func TestToEndNamesWaitingRecords(t *testing.T) {
	suite.Require(t, suite.Integration)
	r := newTopicRig(t, 2, map[string]string{"delivery.delay.ms": "3600000"})
	if _, notices := r.readAll(); notices != "" {
		t.Errorf("nothing waits yet: %s", notices)
	}
	before, after := AtTime(time.Now().Add(-time.Hour)), AtTime(time.Now().Add(time.Hour))
	r.write(0, "a", "b", "c")
	r.write(1, "d")
	for name, c := range map[string]struct {
		q    Query
		want string // how many are left out
	}{
		"to the end":                {Query{From: Start()}, "4 records"},
		"uncommitted":               {Query{From: Start(), Uncommitted: true}, "4 records"},
		"in a group":                {Query{From: Start(), Group: "g"}, "4 records"},
		"one partition":             {Query{From: Start(), Partitions: []int32{1}}, "1 record"},
		"the last ones":             {Query{From: AtOffset(-1)}, "4 records"},
		"from an offset":            {Query{From: AtOffset(1)}, "2 records"},
		"since an earlier time":     {Query{From: before}, "4 records"},
		"since a later time":        {Query{From: after}, ""},
		"until an earlier time":     {Query{From: Start(), Until: before}, ""},
		"until a later time":        {Query{From: Start(), Until: after}, "4 records"},
		"until an offset":           {Query{From: Start(), Until: AtOffset(2)}, "3 records"},
		"until just before the end": {Query{From: Start(), Until: AtOffset(-1)}, ""},
	} {
		var notices string
		c.q.Topic, c.q.ToEnd = "t", true
		c.q.Notice = func(text string) { notices += text }
		r.must(r.Records.Consume(r.ctx, c.q, func(records []Record) error {
			t.Errorf("%s: %d records were read early", name, len(records))
			return nil
		}))
		want := "left out " + c.want + ` not due yet: topic "t" delays delivery by 1h0m0s`
		if strings.HasPrefix(notices, want) != (c.want != "") || (notices == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q left out", name, notices, c.want)
		}
	}
}
