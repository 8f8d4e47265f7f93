package metadata

import (
	"reflect"
	"strconv"
	"testing"

	"chronik/actors/cluster"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/protocol/must"
)

func TestResetsAreBoundedAndStored(t *testing.T) {
	d := &decider{im: emptyImage()}
	record := func(principal, group string, partitions int) kerror.Code {
		topic := cluster.ResetTopic{Name: "t", StoredAs: kafka.TopicID{1}, Partitions: make([]int32, partitions), Offsets: make([]int64, partitions)}
		out, err := d.recordReset(must.JSON(cluster.OffsetReset{Group: group, Principal: principal, Topics: []cluster.ResetTopic{topic}}))
		if err != nil {
			t.Fatal(err)
		}
		return out.code
	}
	d.im.Levels[cluster.ChronikVersion] = int16(cluster.Level6)
	headers := config.Needs(resourceGroup, map[string]string{config.DeadLetterHeaders: "true"})
	if record("alice", "billing", 1) != kerror.UnsupportedVersion || requireLevels(d.im, headers) == nil {
		t.Fatal("level 6 stores what the last release cannot read")
	}
	d.im.Levels[cluster.ChronikVersion] = int16(cluster.Level7)
	code := record("alice", "billing", 1)
	for i := 0; i < 40 && code == kerror.None; i++ {
		code = record("script", strconv.Itoa(i), 4000)
	}
	if code != kerror.None {
		t.Fatal(code)
	}
	if all := d.im.OffsetResets; all.Of("billing") == nil || all.Of("0") != nil || all.Of("39") == nil {
		t.Errorf("the wrong ones of %d resets are kept", len(all))
	}
	s, err := decodeSnapshot(makeSnapshot(d.im, birthPosition, nil).encode())
	if err != nil || !reflect.DeepEqual(s.image().OffsetResets, d.im.OffsetResets) {
		t.Errorf("a snapshot loses resets: %v", err)
	}
}
