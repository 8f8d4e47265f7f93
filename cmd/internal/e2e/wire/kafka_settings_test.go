//go:build e2e

package wire

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

func countLines(n *e2e.Node, text string) (count int) {
	for _, l := range n.Lines() {
		if strings.Contains(l, text) {
			count++
		}
	}
	return count
}

// TestKafkaServerProperties starts a node as kafka-server-start.sh is started, in a shell with other programs'
// variables.
func TestKafkaServerProperties(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	ports, dir := e2e.FreePorts(t, 3), t.TempDir()
	file := e2e.ConfigFile(t, e2e.KafkaProperties(dir, ports[0], ports[1], "delete.topic.enable=false"))
	n := &e2e.Node{ID: 1, Addr: fmt.Sprintf("localhost:%d", ports[0]), Dir: filepath.Join(dir, "logs"),
		Args: []string{file, "--override", "num.partitions=3", "--override", "log.cleanup.policy=compact,delete"},
		Env: []string{"KAFKA_LOG_RETENTION_HOURS=-1", "KAFKA_OPTS=-Xmx1G", "KAFKA_SASL_PASSWORD=x",
			"CHRONIK_KAFKA_PORT=tcp://192.0.2.1:9092", fmt.Sprint("CHRONIK_METRICS_PORT=", ports[2])}}
	n.Restart(t)
	n.WaitLine(t, `Settings: +command line, CHRONIK_METRICS_PORT, KAFKA_LOG_RETENTION_HOURS, /`, 10*time.Second)
	n.WaitLine(t, `no effect in Chronik.*num\.network\.threads`, 10*time.Second)

	cl := e2e.Client(t, []string{n.Addr})
	defer cl.Close()
	adm := kadm.NewClient(cl)
	own := map[string]*string{"file.delete.delay.ms": new("1000"), "preallocate": new("true")}
	for _, topic := range []string{"a", "b"} {
		made, err := adm.CreateTopic(e2e.Within(t), -1, -1, own, topic)
		if err != nil || made.NumPartitions != 3 {
			t.Fatalf("%+v, %v", made, err)
		}
		for key, want := range map[string]string{"retention.ms": "-1", "cleanup.policy": "compact,delete",
			"file.delete.delay.ms": "1000"} {
			if got := made.Configs[key]; got.MaybeValue() != want {
				t.Errorf("%s is %q, want %q", key, got.MaybeValue(), want)
			}
		}
	}
	if _, err := adm.DeleteTopic(e2e.Within(t), "a"); !errors.Is(err, kerr.TopicDeletionDisabled) {
		t.Errorf("deleting a topic: %v", err)
	}
	if err := e2e.Put(t, cl, "b", 1); !errors.Is(err, kerr.InvalidRecord) { // a compacted topic needs keys
		t.Errorf("a record without a key: %v", err)
	}
	n.WaitLine(t, `callback fired for 'b'`, 10*time.Second)
	n.WaitLine(t, `level=WARN msg="produced batch refused" topic=b`, 10*time.Second) // the only expected warning
	if warned, named := countLines(n, "WARN"), countLines(n, "file.delete.delay.ms"); warned != 1 || named != 1 {
		t.Errorf("%d warnings, and file.delete.delay.ms is named %d times", warned, named)
	}
}

// TestKafkaClusterFile starts three nodes from the files of a KRaft cluster.
func TestKafkaClusterFile(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	ports := e2e.FreePorts(t, 9)
	voters := fmt.Sprintf("controller.quorum.voters=0@localhost:%d,1@localhost:%d,2@localhost:%d",
		ports[3], ports[4], ports[5])
	var nodes []*e2e.Node
	var addrs []string
	for _, id := range []int{2, 1, 0} {
		dir := t.TempDir()
		file := e2e.ConfigFile(t, e2e.KafkaProperties(dir, ports[id], ports[3+id], fmt.Sprint("node.id=", id), voters,
			"controller.quorum.bootstrap.servers=", "default.replication.factor=3", "min.insync.replicas=2"))
		n := &e2e.Node{ID: id, Dir: filepath.Join(dir, "logs"),
			Args: []string{"--metrics-port", fmt.Sprint(ports[6+id]), "--config", file}}
		n.Launch(t)
		nodes, addrs = append(nodes, n), append(addrs, fmt.Sprintf("localhost:%d", ports[id]))
	}
	for _, n := range nodes {
		n.WaitLine(t, `leader=\d for __meta-0`, 30*time.Second)
	}
	e2e.CreateTopic(t, addrs, "t", 3, 3, nil)
	load := e2e.StartLoad(t, addrs, "t", 1, 100)
	load.AwaitMore(t, 20, 30*time.Second)
	nodes[2].Kill()
	load.AwaitMore(t, 20, 30*time.Second)
	nodes[2].Restart(t)
	load.Verify(t)
}

// TestKafkaDataDirectory checks that a node refuses Kafka's directory and leaves it as it is.
func TestKafkaDataDirectory(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	const text = "cluster.id=c\nnode.id=1\nversion=1\n"
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "meta.properties"), []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	e2e.Refused(t, e2e.StandaloneIn(t, dir).Args, "Apache Kafka", "help moving-from-kafka")
	entries, _ := os.ReadDir(dir)
	if have, _ := os.ReadFile(filepath.Join(dir, "meta.properties")); string(have) != text || len(entries) != 1 {
		t.Errorf("the directory now has %v, and meta.properties is %q", entries, have)
	}
}
