//go:build e2e

package replication

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/actors/metadata"
	"chronik/actors/node/health/remedy"
	"chronik/cmd/internal/e2e"
	"chronik/wal/vfs"
)

// TestOutdatedController puts the only controller back from a copy, and follows the manual.
func TestOutdatedController(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	ports, cli := e2e.FreePorts(t, 8), e2e.CommandLine{T: t}
	var nodes []*e2e.Node
	for id := 1; id <= 4; id++ {
		n := &e2e.Node{ID: id, Dir: t.TempDir() + "/data", Addr: fmt.Sprintf("localhost:%d", ports[id])}
		role := "process.roles=controller\nlisteners=CONTROLLER://" + n.Addr
		if id > 1 {
			role = "process.roles=broker\nlisteners=PLAINTEXT://" + n.Addr
			cli.Addrs = append(cli.Addrs, n.Addr)
			n.Env = []string{"CHRONIK_METRICS_PORT=0", fmt.Sprintf("CHRONIK_RAFT_ADDR=localhost:%d", ports[id+3])}
		}
		n.Args = []string{"--config", e2e.ConfigFile(t, role, fmt.Sprint("node.id=", id), "log.dirs="+n.Dir,
			"controller.listener.names=CONTROLLER", "inter.broker.listener.name=PLAINTEXT",
			fmt.Sprintf("controller.quorum.voters=1@localhost:%d", ports[1]))}
		n.Restart(t)
		nodes = append(nodes, n)
	}
	controller := nodes[0]
	broker := nodes[1]
	doctor := "cluster doctor --skip " + e2e.MachineChecks
	awaitOutput(cli, "topic create first --replication-factor 3", 0, "first")
	controller.Stopped(t)
	cli.Must(os.CopyFS(controller.Dir+".copy", os.DirFS(controller.Dir)))
	controller.Restart(t)
	topics := []string{"orders", "payments", "refunds"}
	for _, topic := range topics { // no broker has them all
		e2e.CreateTopic(t, cli.Addrs, topic, 1, 2, nil)
		produceValues(t, cli.Addrs, topic, "a", "b")
	}
	controller.Stopped(t)
	cli.Must(os.RemoveAll(controller.Dir))
	cli.Must(os.Rename(controller.Dir+".copy", controller.Dir))
	controller.Restart(t)
	if got := cli.Try("", "topic create never --timeout 2s"); got.Code == 0 {
		t.Fatalf("the outdated controller has acknowledged a topic: %+v", got)
	}
	awaitOutput(cli, doctor, 2, "this metadata leader is outdated")
	awaitOutput(cli, "cluster health", 1, "its leader is outdated")

	controller.Stopped(t)
	broker.Stopped(t)
	e2e.ServerCommand(t, "metadata end at entry", remedy.PreviewRecover.With(broker.Dir).Command...)
	e2e.ServerCommand(t, "empty data directories: 1", remedy.RecoverQuorum.With(broker.Dir).Command...)
	broker.Restart(t)
	cli.Must(os.Rename(controller.Dir, controller.Dir+".old"))
	controller.Restart(t)
	awaitOutput(cli, "cluster status -o json", 0, `"controller": 1`)
	for _, topic := range topics {
		produceValues(t, cli.Addrs, topic, "c")
		expectValues(t, cli.Addrs, topic, "a", "b", "c")
	}
	cli.Run("cluster set-replication-factor --all 3")
	awaitOutput(cli, doctor, 0, "")
}

// TestStrayCommands starts a node with metadata that lack two of its topics, and follows doctor's advice.
func TestStrayCommands(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	n := e2e.StartStandalone(t)
	cli, doctor := e2e.CommandLine{T: t, Addrs: []string{n.Addr}}, "cluster doctor --skip security,"+e2e.MachineChecks
	for _, topic := range []string{"orders", "old"} {
		cli.Run("topic create", topic)
		produceValues(t, cli.Addrs, topic, "a", "b")
	}
	n.Stopped(t)
	n.Restart(t) // it takes a snapshot
	expectValues(t, cli.Addrs, "old", "a", "b")
	n.Stopped(t)
	snapshot, err := metadata.Load(vfs.OS{}, n.Dir)
	cli.Must(err)
	var fields map[string]json.RawMessage
	cli.Must(json.Unmarshal(snapshot, &fields))
	delete(fields, "Topics")
	snapshot, err = json.Marshal(fields)
	cli.Must(err)
	cli.Must(metadata.Store(vfs.OS{}, n.Dir, snapshot))
	n.Restart(t)

	strays := e2e.Decoded[[]struct{ Name, ID string }](cli, strings.Join(remedy.ListStrays.With().Command, " "))
	if len(strays) != 2 {
		t.Fatalf("strays: %v", strays)
	}
	adopt, discard := remedy.AdoptStrays.With(strays[0].ID).Command, remedy.DeleteStrays.Losing("all", "old").Command
	awaitOutput(cli, doctor, 1, "cluster adopt-strays "+strays[0].ID)
	cli.Run("topic create orders")
	cli.Fails(1, "--as", "", adopt...)
	cli.Run("", append(adopt, "--as", "found")...)
	cli.Fails(2, "--yes", "", discard...)
	cli.Run("", append(discard, "--yes")...)
	produceValues(t, cli.Addrs, "found", "c")
	n.Stopped(t)
	n.Restart(t)
	expectValues(t, cli.Addrs, "found", "a", "b", "c")
	awaitOutput(cli, doctor, 0, "")
}
