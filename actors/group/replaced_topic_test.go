package group

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/group/grouptest"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// catalogOf returns topics of two partitions each.
func catalogOf(topics ...cluster.Topic) catalog {
	im := &cluster.Image{Topics: map[string]*cluster.Topic{}, ByID: map[kafka.TopicID]*cluster.Topic{},
		ByStorageID: map[kafka.TopicID]*cluster.Topic{}}
	for _, t := range topics {
		t.Partitions = []*cluster.Partition{{}, {Index: 1}}
		im.Topics[t.Name], im.ByID[t.ID], im.ByStorageID[t.StorageID] = &t, &t, &t
	}
	return catalog{im}
}

// replacement returns the topic "t", the same after it was set aside, and the mirror that has taken its name and id.
func replacement() (original, diverged, mirror cluster.Topic) {
	id := grouptest.IDOf("t")
	return cluster.Topic{Name: "t", ID: id}, cluster.Topic{Name: "t.diverged-1", ID: kafka.TopicID{1}, StorageID: id},
		cluster.Topic{Name: "t", ID: id, StorageID: kafka.TopicID{2}}
}

// TestOffsetsOfReplacedTopic: the coordinator does not hear of the replacement.
func TestOffsetsOfReplacedTopic(t *testing.T) {
	r := newRig(t)
	original, diverged, mirror := replacement()
	commit := func(offset int64) {
		req := commitRequest("", -1, "t", 0, offset)
		req.Topics[0].TopicID = mirror.ID
		if code := r.commitCode(req); code != kerror.None {
			t.Fatalf("commit of offset %d: %v", offset, code)
		}
	}
	expect := func(want int64) {
		t.Helper()
		for _, topics := range [][]kmsg.OffsetFetchRequestGroupTopic{nil, {{Topic: "t", TopicID: mirror.ID, Partitions: []int32{0}}}} {
			got, req := int64(-1), &kmsg.OffsetFetchRequest{Version: 10, Groups: []kmsg.OffsetFetchRequestGroup{{Topics: topics}}}
			for _, x := range r.m.offsets.offsetsOf(req).Groups[0].Topics {
				if x.TopicID == mirror.ID {
					got = x.Partitions[0].Offset
				}
			}
			if got != want {
				t.Errorf("asking for %v: offset %d, want %d", topics, got, want)
			}
		}
	}
	r.limits.topics = catalogOf(original)
	commit(150)
	expect(150)
	r.limits.topics = catalogOf(diverged, mirror)
	expect(-1)
	commit(100)
	r.forget("t") // late
	r.restart()
	expect(100)
}

func TestShareStateOfReplacedTopic(t *testing.T) {
	r, states := emptyShareGroup(t)
	original, diverged, mirror := replacement()
	deleted := catalogOf(mirror)
	deleted.im.DeletedTopics = []string{original.ID.String()}
	now := catalogOf(diverged, mirror)
	expect := func(what string, c catalog, want int) {
		t.Helper()
		if got := c.ended(r.replayed().share.State); len(got) != want {
			t.Errorf("%s: %v count as replaced", what, got)
		}
	}
	expect("before the replacement", catalogOf(original), 0)
	expect("after a deletion", deleted, 1)
	expect("after a rename", now, 1)

	r.limits.topics = now
	r.m.forget(r.now, now.ended(r.m.share.State))
	r.collect()
	clear(states)
	r.ask("a", shareHeartbeat(0))
	r.answerShares(states, kerror.None)
	r.forget("t") // late
	if len(states) != 2 || len(r.m.share.Known(mirror.ID)) != 2 {
		t.Errorf("states %v were created for the mirror, and the group has %+v", states, r.m.share.State)
	}
	expect("the mirror's own state", now, 0)
	expect("stale metadata", catalogOf(original), 0)
}
