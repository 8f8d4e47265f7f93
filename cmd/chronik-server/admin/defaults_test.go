//go:build e2e

package admin

import (
	"maps"
	"testing"
)

func TestDefaultsNeverRestOnOneNode(t *testing.T) {
	node := func(pairs ...string) map[string]string {
		var configs []Config
		for i := 0; i < len(pairs); i += 2 {
			configs = append(configs, Config{Name: pairs[i], Value: &pairs[i+1], Source: "static"})
		}
		return inherited(configs)
	}
	day, forever := node("log.retention.hours", "24"), node("log.retention.hours", "-1")
	for _, x := range []struct {
		views    []map[string]string
		want     map[string]string
		disputed int
	}{
		{[]map[string]string{day, day}, map[string]string{"log.retention.ms": "86400000"}, 0},
		{[]map[string]string{day, forever, forever}, map[string]string{"log.retention.ms": "-1"}, 1},
		{[]map[string]string{day, node()}, nil, 1},
		{[]map[string]string{node("log.retention.bytes", "5"), node("log.retention.bytes", "6")}, map[string]string{"log.retention.bytes": "6"}, 1},
		{[]map[string]string{node("log.cleanup.policy", "compact,delete"), node("log.cleanup.policy", "compact")},
			map[string]string{"log.cleanup.policy": "compact"}, 1},
		{[]map[string]string{node("compression.type", "zstd"), node()}, nil, 1},
	} {
		if d := agree(x.views); !maps.Equal(d.Chosen(), x.want) || len(d.Disputed) != x.disputed {
			t.Errorf("got %v, disputed %v; want %v", d.Chosen(), d.Disputed, x.want)
		}
	}
}
