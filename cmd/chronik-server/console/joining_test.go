//go:build e2e

package console

import (
	"strings"
	"testing"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/protocol/config"
)

func TestSessionBeforeJoining(t *testing.T) {
	s := &Console{Options: Options{Node: &actors.Node{View: cluster.NewView(1, nil)},
		Settings: &config.Settings{Mode: config.RaftCluster}}}
	if _, err := (&call{console: s}).getSession(); err == nil || !strings.Contains(err.Error(), "has not joined") {
		t.Errorf("error %v, want one that says that the node has not joined", err)
	}
}
