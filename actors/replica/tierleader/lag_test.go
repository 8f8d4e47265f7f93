package tierleader

import (
	"testing"
	"time"

	"chronik/protocol/config"
)

func TestCopyLag(t *testing.T) {
	for _, c := range []struct {
		ms, bytes, localMs, localBytes string
		now, due                       int64
	}{
		{"0", "-1", "-1", "-1", 1000, 2},
		{"500", "0", "-1", "-1", 1000, 2},
		{"500", "-1", "-1", "-1", 1499, 0},
		{"500", "-1", "-1", "-1", 1500, 1},
		{"500", "-1", "-1", "-1", 1600, 2},
		{"500", "-1", "-1", "-1", 999, 2},
		{"500", "16", "-1", "-1", 1100, 0},
		{"500", "15", "-1", "-1", 1100, 1},
		{"-1", "-1", "500", "-1", 1500, 1},
		{"-1", "-1", "-1", "15", 1500, 1},
		{"-1", "-1", "-1", "-1", 1500, 0},
	} {
		f := newFixture(t)
		cfg, err := config.EffectiveTopic(map[string]string{"remote.storage.enable": "true", "remote.copy.lag.ms": c.ms,
			"remote.copy.lag.bytes": c.bytes, "local.retention.ms": c.localMs, "local.retention.bytes": c.localBytes},
			f.node.Config())
		if err != nil {
			t.Fatal(err)
		}
		f.cfg, f.Now = *cfg, time.UnixMilli(c.now)
		f.Segments[0].MaxTimestamp, f.Segments[1].MaxTimestamp = 1000, 1100
		f.step(map[bool]string{true: "Submit"}[c.due > 0])
		if got := f.node.Tiered.LagSegments.Load(); got != c.due {
			t.Errorf("%+v: %d segments are due", c, got)
		}
	}
}
