package config

import (
	"strings"
	"testing"
)

func configsOf(text string) map[string]string {
	m := map[string]string{}
	for pair := range strings.FieldsSeq(text) {
		k, v, _ := strings.Cut(pair, "=")
		m[k] = v
	}
	return m
}

func TestValidateTiering(t *testing.T) {
	const on = "remote.storage.enable=true "
	b := Default()
	b.Tiering.Store, b.Tiering.Enabled = true, true
	for _, c := range []struct{ old, next, refusal string }{
		{"", on + "local.retention.ms=1000 local.retention.bytes=5", ""},
		{"", on + "cleanup.policy=", ""},
		{"", on + "cleanup.policy=compact", "only supports"},
		{on, on + "cleanup.policy=compact,delete", "only supports"},
		{"", on + "local.retention.ms=-1", "must not be -1"},
		{"", on + "local.retention.ms=-1 retention.ms=-1", ""},
		{"", on + "local.retention.ms=11 retention.ms=10", "more than retention.ms"},
		{"", on + "local.retention.bytes=11 retention.bytes=10", "more than retention.bytes"},
		{"", "local.retention.bytes=11 retention.bytes=10", ""},
		{on, on + "remote.log.copy.disable=true", ""},
		{on, on + "remote.log.copy.disable=true local.retention.ms=5", "identical"},
		{on, on + "remote.log.copy.disable=true local.retention.bytes=5", "identical"},
		{on, "", "without deleting"},
		{on, "remote.storage.enable=false remote.log.delete.on.disable=true", ""},
		{on + "cleanup.policy=compact", on + "cleanup.policy=compact segment.ms=5", ""},
	} {
		old, next := configsOf(c.old), configsOf(c.next)
		err := ValidateTiering(old, next, b)
		if (err == nil) != (c.refusal == "") || (err != nil && !strings.Contains(err.Error(), c.refusal)) {
			t.Errorf("%q to %q: %v, want %q", c.old, c.next, err, c.refusal)
		}
		if err := ValidateTiering(old, next, Default()); err != nil {
			t.Errorf("%q to %q without an object store: %v", c.old, c.next, err)
		}
	}
	b.Tiering.Enabled = false
	if ValidateTiering(nil, configsOf(on), b) == nil {
		t.Error("a tiered topic was accepted although tiered storage is off")
	}
	if got := IgnoredTiering(configsOf(on), Default()); len(got) != 1 || !got[0].Warning {
		t.Errorf("without an object store: %v", got)
	}
}
