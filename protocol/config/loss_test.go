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
