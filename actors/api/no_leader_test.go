package api

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"chronik/actors/cluster"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// captureLog returns the buffer that gets the node's log from now on.
func (d *desk) captureLog() *bytes.Buffer {
	log := &bytes.Buffer{}
	d.Node.Env.Log = slog.New(slog.NewTextHandler(log, nil))
	return log
}

// indexGroups fills the image's index of Raft groups.
func (d *desk) indexGroups() *cluster.Topic {
	im := *d.Node.View.Image()
	topic := im.Topics["t"]
	im.ByGroup = map[wal.GroupID]cluster.PartitionRef{}
	for _, p := range topic.Partitions {
		im.ByGroup[p.Group] = cluster.PartitionRef{Topic: topic, Partition: p}
	}
	d.Node.View.Publish(&im)
	return topic
}

// TestNoLeaderLine: requests that find no leader are logged at most once a second, and only a long gap is a warning.
func TestNoLeaderLine(t *testing.T) {
	d := newDesk(t)
	log, p := d.captureLog(), d.indexGroups().Partitions[1]
	for i, step := range []struct {
		after time.Duration
		term  wal.Term
		level string
	}{{0, 2, "INFO"}, {999 * time.Millisecond, 2, ""}, {time.Millisecond, 2, "INFO"}, {9 * time.Second, 2, "WARN"},
		{time.Second, 3, "INFO"}, {time.Hour, 3, "INFO"}} {
		log.Reset()
		d.pass(step.after)
		d.Node.View.SetLeader(p.Group, &cluster.Leadership{Term: step.term, Leader: kafka.NoNode})
		for range 100 {
			d.client.Shared.noLeader(&Call{Client: d.client}, p)
		}
		got := log.String()
		ok := strings.Count(got, "\n") == 1 && strings.Contains(got, "level="+step.level+` msg="No leader elected yet"`) &&
			strings.Contains(got, "topic=t partition=1")
		if step.level == "" {
			ok = got == ""
		}
		if !ok {
			t.Errorf("step %d: want %q, got %s", i, step.level, got)
		}
	}
}
