package config

import (
	"fmt"
	"strings"
	"testing"

	"chronik/actors/actortest/pace"
)

// TestAppendMuch checks that appending to a list takes little time, and that no value becomes longer than
// Apache Kafka allows.
func TestAppendMuch(t *testing.T) {
	var b strings.Builder
	for i := range 500_000 {
		fmt.Fprintf(&b, "%d:1,", i)
	}
	const name = "follower.replication.throttled.replicas"
	node, configs := Default(), map[string]string{name: "7:1"}
	var err error
	pace.Check(t, "appending to a list", 20_000_000, func() {
		configs, err = AlterTopic(configs, name, OpAppend, b.String()+"7:1", node)
	})
	if err != nil || strings.Count(configs[name]+",", ",7:1,")+strings.Count(configs[name][:4], "7:1,") != 1 {
		t.Errorf("%v: %.100s", err, configs[name])
	}
	if err := ValidateTopic(configs, node); err == nil || !strings.Contains(err.Error(), "maximum value size of 32767 bytes") {
		t.Errorf("a value of %d bytes: %v", len(configs[name]), err)
	}
	if configs, err = AlterTopic(configs, name, OpSubtract, b.String(), node); err != nil || strings.Trim(configs[name], ",") != "" {
		t.Errorf("%v: %.100s", err, configs[name])
	}
}

// TestTopicConfigsThatHoldAnyway checks that configs without an effect here are accepted: users who migrate
// have topics with them, and Kafka Streams 2.0 sets some.
func TestTopicConfigsThatHoldAnyway(t *testing.T) {
	for name, value := range map[string]string{"flush.messages": "10000", "flush.ms": "1000", "index.interval.bytes": "8192", "segment.index.bytes": "52428800"} {
		if err := ValidateTopic(map[string]string{name: value}, Default()); err != nil {
			t.Error(err)
		}
		if err := ValidateTopic(map[string]string{name: "-1"}, Default()); err == nil {
			t.Errorf("%s=-1 is accepted", name)
		}
	}
}

// TestDefaultsFitTogether checks that a dynamic config is refused if it contradicts any other one. Otherwise
// no topic could be created.
func TestDefaultsFitTogether(t *testing.T) {
	const low, high = "log.cleaner.min.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms"
	node := func(static, cluster map[string]string) *Broker {
		b, err := EffectiveBroker(&Settings{Kafka: static}, cluster, nil)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	most, more, less := map[string]string{high: "5000"}, map[string]string{low: "5001"}, map[string]string{low: "5000"}
	for name, x := range map[string]struct {
		b       *Broker
		cluster bool
	}{"config file": {node(most, nil), true}, "config file, one broker": {node(most, nil), false}, "all brokers": {node(nil, most), false}} {
		if err := ValidateBroker(more, x.cluster, x.b); err == nil || !strings.Contains(err.Error(), "5001") {
			t.Errorf("against the %s: %v", name, err)
		}
		if err := ValidateBroker(less, x.cluster, x.b); err != nil {
			t.Errorf("beside the %s: %v", name, err)
		}
	}
}

// TestDescribedAsRead checks that values are described in their normal form, even if they were set with the
// blanks and capitals that Apache Kafka accepts.
func TestDescribedAsRead(t *testing.T) {
	given := map[string]string{"cleanup.policy": "compact, delete", "segment.ms": " 100000 ", "preallocate": "False"}
	want := map[string]string{"cleanup.policy": "compact,delete", "segment.ms": "100000", "preallocate": "false"}
	for _, d := range DescribeTopic(given, Default()) {
		if w, ok := want[d.Name]; ok && (*d.Value != w || *d.Synonyms[0].Value != w) {
			t.Errorf("%s is %q, wanted %q", d.Name, *d.Value, w)
		}
	}
}

// TestInternalTopicByHand creates an internal topic before it is needed, for example to choose its
// partitions, without cleanup.policy, or removes that config later. Group offsets must not be deleted after a
// week.
func TestInternalTopicByHand(t *testing.T) {
	for _, c := range []struct {
		stored map[string]string
		want   string
	}{
		{nil, "compact"},
		{map[string]string{"segment.bytes": "1048576"}, "compact"},
		{map[string]string{"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1"}, "compact"},
		{map[string]string{"cleanup.policy": "delete"}, "delete"},
		{map[string]string{"cleanup.policy": "compact,delete"}, "compact,delete"},
	} {
		if got := InternalTopic(c.stored); got["cleanup.policy"] != c.want || got["segment.bytes"] != c.stored["segment.bytes"] {
			t.Errorf("%v means %v", c.stored, got)
		}
	}
}
