//go:build e2e

package admin

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"chronik/actors/api/admincall"
)

func TestUncountedPartitionsAreUnknown(t *testing.T) {
	sum := previewSum{topics: map[string]*topicSum{}}
	add := func(partition int32) string {
		sum.add(&admincall.PreviewResponse{Topics: []admincall.TopicPreview{
			{Topic: "t", Affected: 2, Counted: []int32{partition}, Amount: admincall.Amount{Records: 5}}}})
		return sum.topics["t"].result().Outcome()
	}
	got := []string{add(0), add(0), add(1)} // two nodes have led partition 0
	if !strings.Contains(got[0], "unknown") || got[1] != got[0] || !strings.HasPrefix(got[2], "up to 15 records") {
		t.Errorf("got %q", got)
	}
}

func TestDeletionLinesAreBounded(t *testing.T) {
	var d Deletion
	for i := range 1000 {
		d.Topics = append(d.Topics, TopicDeletion{Topic: fmt.Sprint(i), Amount: admincall.Amount{Records: 2}})
	}
	d.Topics[999].Amount = unknownAmount
	want := []string{"979 more topics: 1958 records will be deleted now",
		"1 more topic: an unknown number of records may be deleted now"}
	if got := d.Lines()[shownTopics:]; !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}
