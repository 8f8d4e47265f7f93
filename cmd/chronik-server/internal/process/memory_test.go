package process

import (
	"log/slog"
	"runtime/debug"
	"testing"

	"chronik/protocol/config"
)

func TestMemoryBudget(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	log := slog.New(slog.DiscardHandler)
	set := &config.Settings{Kafka: map[string]string{"node.memory.bytes": "500000000"}}

	t.Setenv("GOMEMLIMIT", "")
	if b, _ := MemoryBudget(set, log); b.Bytes != 500e6 || debug.SetMemoryLimit(-1) != 400e6 {
		t.Errorf("with the setting: %+v, soft limit %d", b, debug.SetMemoryLimit(-1))
	}

	t.Setenv("GOMEMLIMIT", "440000000")
	debug.SetMemoryLimit(440e6) // as the runtime does at its start
	if b, _ := MemoryBudget(&config.Settings{}, log); b.Bytes != 550e6 {
		t.Errorf("with GOMEMLIMIT: %+v", b)
	}
	if b, _ := MemoryBudget(set, log); b.Bytes != 500e6 || debug.SetMemoryLimit(-1) != 440e6 {
		t.Errorf("with both: %+v, soft limit %d", b, debug.SetMemoryLimit(-1))
	}
}
