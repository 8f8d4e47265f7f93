package linkcmd

import (
	"strings"
	"testing"

	"chronik/actors/api/admincall"
	"chronik/protocol/kafka"
)

func TestCatchUp(t *testing.T) {
	var c catchUp
	for i, step := range []struct {
		contact, offsets kafka.Timestamp
		end, sourceEnd   kafka.Offset
		want             string
	}{
		{1000, 1, 5, 5, "1 partition"}, // no lag, but possibly stale
		{1001, 2, 5, 5, "1 partition"},
		{2000, 3, 5, 5, "1 partition"},
		{3000, 4, 5, 9, "1 partition"},
		{4000, 5, 9, 20, "group offsets"}, // the source stays ahead
		{5000, 6, 20, 30, "group offsets"},
		{6000, 6, 30, 40, "group offsets"},
		{7000, 7, 40, 50, ""},
	} {
		got, err := c.observe(&admincall.LinkInfo{Syncs: []admincall.LinkSyncInfo{{Kind: admincall.SyncOffsets, Last: step.offsets}},
			Topics: []admincall.LinkTopicInfo{{PartitionCount: 1,
				Partitions: []admincall.LinkPartitionInfo{{End: step.end, SourceEnd: step.sourceEnd, Contact: step.contact}}}}})
		if err != nil || !strings.Contains(got, step.want) || (got == "") != (step.want == "") {
			t.Errorf("step %d: %q, %v", i, got, err)
		}
	}
	if _, err := c.observe(&admincall.LinkInfo{Topics: []admincall.LinkTopicInfo{{Stopped: 1}}}); err == nil {
		t.Error("waits for a stopped partition")
	}
}

func TestFailingLinkHasNotCaughtUp(t *testing.T) {
	if got, err := new(catchUp).observe(&admincall.LinkInfo{State: admincall.LinkFailing}); got == "" || err != nil {
		t.Errorf("%q, %v", got, err)
	}
}

func TestCatchUpWaitsForOffsetsOfNewMirror(t *testing.T) {
	var c catchUp
	l := admincall.LinkInfo{Topics: make([]admincall.LinkTopicInfo, 1)}
	for step := range kafka.Timestamp(7) {
		l.Syncs = []admincall.LinkSyncInfo{{Kind: admincall.SyncOffsets, Last: step}}
		if step >= 2 {
			l.Topics[0].PartitionCount, l.Topics[0].Partitions = 1, []admincall.LinkPartitionInfo{{Contact: step * 1000}}
		}
		if got, err := c.observe(&l); err != nil || (got == "") != (step == 6) {
			t.Errorf("step %d: %q, %v", step, got, err)
		}
	}
}
