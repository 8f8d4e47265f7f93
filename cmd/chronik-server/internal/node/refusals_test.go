package node

import (
	"os"
	"strings"
	"testing"

	"chronik/protocol/config"
	"chronik/wal"
)

func TestChownLocksNoOwnerOut(t *testing.T) {
	for owner, want := range map[int]bool{1000: true, 0: true, 1001: false, -1: false} {
		if got := ownerAdvice("/data", owner, 1000, 100); strings.Contains(got, "chown -R 1000:100 /data") != want {
			t.Errorf("owner %d: %s", owner, got)
		}
	}
	if got := dataOwner(t.TempDir()); got != os.Getuid() {
		t.Errorf("the owner of a new directory is %d", got)
	}
}

func TestWrongNodeIDSuggestsTheIDFirst(t *testing.T) {
	err := refusal(&wal.WrongNodeError{Have: 1, Want: 2}, &config.Settings{Mode: config.RaftCluster})
	first, _, _ := strings.Cut(err.Error(), "\n")
	if !strings.Contains(first, "--node-id 1") || strings.Contains(first, "aside") {
		t.Error(err)
	}
}
