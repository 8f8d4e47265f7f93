package config

import (
	"strings"
	"testing"
)

func TestLosses(t *testing.T) {
	const unknown = "?"
	for _, x := range [][4]string{
		{"retention.ms", "-1", "5", "shorter retention"}, {"retention.ms", "5", "-1", ""}, {"retention.ms", "5", "6", ""},
		{"retention.bytes", "6", "5", "shorter retention"}, {"retention.ms", "5", unknown, "possibly shorter"},
		{TableRetention, unknown, "5", "shorter retention; older rows"}, {"local.retention.ms", "6", "5", ""},
		{"cleanup.policy", "delete", "compact,delete", "turns compaction on"},
		{"cleanup.policy", "compact", "delete", "turns retention on"},
		{"cleanup.policy", "compact,delete", "delete", ""}, {"cleanup.policy", "compact", unknown, "the default is not known"},
		{TableEnable, "true", "false", "freezes"}, {DeliveryDelay, "5", "0", "shorter delay"}, {DeliveryDelay, unknown, "5", ""},
		{"remote.storage.enable", "true", "FALSE", "turns tiering off"}, {DeletionProtection, "true", unknown, "the topic"},
	} {
		values := func(text string) DeletionValues {
			v := DeletionDefaults(Default()).With(map[string]string{x[0]: text})
			if text == unknown {
				delete(v, x[0])
			}
			return v
		}
		got := ""
		for _, l := range values(x[1]).Losses(values(x[2])) {
			got += l.Effect
		}
		if !strings.HasPrefix(got, x[3]) || (got == "") != (x[3] == "") {
			t.Errorf("%v: got %q", x, got)
		}
	}
}

func TestHasteningDependsOnThePolicy(t *testing.T) {
	type set = map[string]string
	compacted, keptForever := set{"cleanup.policy": "compact"}, set{"retention.ms": "-1"}
	for _, x := range []struct {
		topic       set
		name, value string
		warns       bool
	}{
		{compacted, "segment.ms", "1000", true}, {compacted, "segment.ms", "604800001", false},
		{compacted, "min.cleanable.dirty.ratio", "0.01", true}, {compacted, "min.cleanable.dirty.ratio", "1", false},
		{compacted, "max.compaction.lag.ms", "5", true}, {nil, "max.compaction.lag.ms", "5", false},
		{nil, "segment.bytes", "1048576", true}, {keptForever, "segment.bytes", "1048576", false},
		{Merge(keptForever, set{"retention.bytes": "1"}), "segment.ms", "1000", true},
	} {
		before := DeletionDefaults(Default()).With(x.topic)
		if got := before.Losses(before.With(set{x.name: x.value})); (len(got) > 0) != x.warns {
			t.Errorf("%+v: got %v", x, got)
		}
	}
	// Topics may have a policy of their own.
	before := DeletionDefaults(Default())
	if got := before.BrokerLosses(before.With(set{"min.cleanable.dirty.ratio": "0.01"})); len(got) != 1 || !got[0].Hastens() {
		t.Errorf("a lower default: got %v", got)
	}
}

func TestBrokerLossesConvertUnits(t *testing.T) {
	next := Default().WithDynamic(map[string]string{"log.retention.hours": "24", backupRetention: "7"}, nil, nil)
	got := DeletionDefaults(Default()).BrokerLosses(DeletionDefaults(next))
	if len(got) != 2 || !strings.HasSuffix(got[0].String(), "-> 7 ms)") ||
		got[1].String() != "log.retention.ms: shorter retention; older records will be deleted (7d -> 1d)" {
		t.Errorf("got %v", got)
	}
}

func TestCanonicalValue(t *testing.T) {
	for a, b := range map[string]string{"TRUE": "true", "compact, delete": "compact,delete", "0.00010": "1.0E-4", "+07": "7", "1": "1.0"} {
		if CanonicalValue(a) != CanonicalValue(b) {
			t.Errorf("%s differs from %s", a, b)
		}
	}
	if CanonicalValue("9223372036854775807") == CanonicalValue("9223372036854775806") {
		t.Error("large numbers are rounded")
	}
}
