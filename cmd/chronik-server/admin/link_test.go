//go:build e2e

package admin

import (
	"errors"
	"testing"
	"time"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
)

func TestReadsArePacedForEachNode(t *testing.T) {
	p := readPacer{bytesPerSecond: 100, nextReadAt: map[int32]time.Time{}}
	for _, c := range []struct {
		node        int32
		began, want int64
	}{{1, 0, 2}, {1, 1, 4}, {2, 1, 3}, {1, 60, 62}} {
		if got := p.charge(c.node, time.Unix(c.began, 0), 200).Unix(); got != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
}

func TestOffsetsOfFencedTopicAreNotCopied(t *testing.T) {
	link := &admincall.LinkInfo{Topics: []admincall.LinkTopicInfo{{Name: "t", State: cluster.Fenced}}}
	if _, err := sharedOffsets(link, map[TopicPartition]committed{{"t", 0}: {offset: 5}}); !errors.Is(err, ErrConflict) {
		t.Error(err)
	}
}
