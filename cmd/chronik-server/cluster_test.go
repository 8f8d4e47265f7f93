package main

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/cmd/chronik-server/internal/term"
)

func TestFlagsFirst(t *testing.T) {
	for line, want := range map[string]string{
		"cluster transfer-leader t-0 2 --bootstrap-server h:1": "cluster transfer-leader --bootstrap-server h:1 t-0 2",
		"cluster --bootstrap-server h:1 status -o json":        "cluster status --bootstrap-server h:1 -o json",
		"cluster set-replication-factor --all 3 --dry-run":     "cluster set-replication-factor --all --dry-run 3",
		"cluster remove-node 3 --force --parallel=2":           "cluster remove-node --force --parallel=2 3",
		"--log-level debug cluster rebalance --timeout 1h":     "--log-level debug cluster rebalance --timeout 1h",
		"cluster --help": "cluster --help",
		"cluster set-replication-factor -- --odd 3":                     "cluster set-replication-factor -- --odd 3",
		"verify-log dir --dump t-0":                                     "verify-log --dump t-0 dir",
		"repair dir --help":                                             "repair --help",
		"--node-id 1 raft-cluster --raft-addr 0.0.0.0:1 --join cluster": "--node-id 1 raft-cluster --raft-addr 0.0.0.0:1 --join cluster",
	} {
		got := commands().FlagsFirst(append([]string{"chronik-server"}, strings.Fields(line)...))
		if s := strings.Join(got[1:], " "); s != want {
			t.Errorf("%s\nbecame %s\nwanted %s", line, s, want)
		}
	}
}

// TestClusterUsage checks that invalid command lines are refused before any request is sent.
func TestClusterUsage(t *testing.T) {
	suite.Require(t, suite.Integration)
	for _, line := range []string{"", "nix", "status more", "status -o xml", "status --nix", "status --bootstrap-server localhost", "transfer-leader t-0",
		"transfer-leader t 1", "transfer-leader t-0 x", "rebalance --parallel 0", "rebalance --timeout 0s", "set-replication-factor t", "set-replication-factor t 0",
		"set-replication-factor --all t 2", "remove-node", "remove-node one", "add-node host", "add-node 0.0.0.0:1"} {
		var wrong *term.UsageError
		app := newApp()
		app.Writer, app.ErrWriter = &bytes.Buffer{}, &bytes.Buffer{}
		if err := app.Run(append([]string{"chronik-server", "cluster"}, commands().FlagsFirst(append([]string{"chronik-server", "cluster"}, strings.Fields(line)...))[2:]...)); !errors.As(err, &wrong) {
			t.Errorf("cluster %s: %v", line, err)
		}
	}
}

// TestDashedName checks that the name of a topic or group may begin with a dash, after --.
func TestDashedName(t *testing.T) {
	if err := execute(strings.Fields("chronik-server cluster transfer-leader -- -odd 1")); err == nil || !strings.Contains(err.Error(), `invalid partition "-odd"`) {
		t.Error(err)
	}
}

// TestBrokerOptions checks that commands for operators refuse the broker's options: the user may mean another
// cluster than the command would use.
func TestBrokerOptions(t *testing.T) {
	for line, want := range map[string]string{
		"--kafka-port 9094 cluster status -o nix": "--kafka-port is a broker option and does not apply to cluster",
		"--data-dir d --config c version":         "--config is a broker option and does not apply to version",
	} {
		if err := execute(strings.Fields("chronik-server " + line)); err == nil || err.Error() != want {
			t.Errorf("%s: %v", line, err)
		}
	}
}

// TestMisread checks that errors about unknown options show them as the user has written them, and refer to
// the help.
func TestMisread(t *testing.T) {
	for line, want := range map[string]string{
		"cluster status --nix":    "unknown option --nix; see chronik-server cluster status --help",
		"cluster status -x":       "unknown option -x; see chronik-server cluster status --help",
		"cluster status --output": "--output requires a value; see chronik-server cluster status --help",
		"verify-log --nix d":      "unknown option --nix; see chronik-server verify-log --help",
		"version --nix":           "unknown option --nix; see chronik-server version --help",
	} {
		if err := newApp().Run(append([]string{"chronik-server"}, strings.Fields(line)...)); err == nil || err.Error() != want {
			t.Errorf("%s: %v", line, err)
		}
	}
}
