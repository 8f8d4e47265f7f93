package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// The earlier releases of Kafka that `.ci/install extended` fetches. They run with ZooKeeper.
const (
	Kafka2 = "2.8.2"
	Kafka3 = "3.6.2"
)

// KafkaSource describes an Apache Kafka cluster that is tuned to start, fail over and compact quickly.
type KafkaSource struct {
	Version string // Kafka2, Kafka3, or "" for the release of testdata/java/pom.xml
	Nodes   int    // 0 means 1
	// SecurePort adds a SASL_SSL listener to a single node.
	SecurePort int
	Properties []string
}

// Start starts the brokers, whose ids count from 1, and waits for them.
func (s KafkaSource) Start(t testing.TB) []*Kafka {
	t.Helper()
	brokers := make([]*Kafka, max(s.Nodes, 1))
	ports, controllers := FreePorts(t, len(brokers)), FreePorts(t, len(brokers))
	var voters []string
	for i, port := range controllers {
		voters = append(voters, fmt.Sprintf("%d@localhost:%d", i+1, port))
	}
	if s.Version != "" {
		s.startZooKeeper(t, controllers[0])
	}
	for i, port := range ports {
		k := &Kafka{Addr: fmt.Sprint("localhost:", port), Dir: t.TempDir()}
		listeners := "PLAINTEXT://" + k.Addr
		if s.SecurePort != 0 {
			listeners += fmt.Sprint(",SASL_SSL://localhost:", s.SecurePort)
		}
		lines := append(sourceProperties(len(brokers)), "log.dirs="+filepath.Join(k.Dir, "logs"), "advertised.listeners="+listeners)
		if s.Version != "" {
			lines = append(lines, fmt.Sprint("broker.id=", i+1), "listeners="+listeners,
				fmt.Sprint("zookeeper.connect=127.0.0.1:", controllers[0]),
				"zookeeper.session.timeout.ms=8000", "zookeeper.connection.timeout.ms=120000")
		} else {
			lines = append(lines, fmt.Sprint("node.id=", i+1), "process.roles=broker,controller",
				fmt.Sprintf("listeners=%s,CONTROLLER://localhost:%d", listeners, controllers[i]),
				"controller.listener.names=CONTROLLER", "controller.quorum.voters="+strings.Join(voters, ","),
				"listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL",
				"broker.session.timeout.ms=4000", "broker.heartbeat.interval.ms=500")
		}
		file := ConfigFile(t, append(lines, s.Properties...)...)
		if s.Version == "" {
			format := s.java(t, "kafka.tools.StorageTool", "format", "-t", "c291cmNlLW9mLWEtbGluaw", "-c", file)
			if out, err := Run(t, 2*time.Minute, "", format[0], format[1:]...); err != nil {
				t.Fatalf("formatting Kafka's directory: %v\n%s", err, out)
			}
		}
		k.line, brokers[i] = s.java(t, "kafka.Kafka", file), k
	}
	for _, k := range brokers {
		k.Launch(t)
	}
	for _, k := range brokers {
		k.Await(t)
	}
	return brokers
}

func sourceProperties(nodes int) []string {
	return []string{"auto.create.topics.enable=false", "group.initial.rebalance.delay.ms=0",
		"offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=1",
		"log.cleaner.backoff.ms=100", "log.cleaner.dedupe.buffer.size=4194304", "transaction.state.log.min.isr=1",
		fmt.Sprint("default.replication.factor=", nodes), fmt.Sprint("offsets.topic.replication.factor=", nodes),
		fmt.Sprint("transaction.state.log.replication.factor=", nodes)}
}

// startZooKeeper starts ZooKeeper without waiting for it, since the brokers retry.
func (s KafkaSource) startZooKeeper(t testing.TB, port int) {
	dir := t.TempDir()
	line := s.java(t, "org.apache.zookeeper.server.ZooKeeperServerMain", ConfigFile(t, "dataDir="+dir, "tickTime=1000",
		"clientPortAddress=127.0.0.1", fmt.Sprint("clientPort=", port), "admin.enableServer=false"))
	Start(t, "zookeeper", dir, nil, line[0], line[1:]...)
}

// java returns the command line that runs a class of the release.
func (s KafkaSource) java(t testing.TB, args ...string) []string {
	t.Helper()
	path := Classpath(t)
	if s.Version != "" {
		dir := filepath.Join(filepath.Dir(Classes), "kafka-"+s.Version, "dependency")
		if _, err := os.Stat(dir); err != nil {
			Unavailable(t, "Kafka "+s.Version+" is not installed; run .ci/install extended")
		}
		path = dir + "/*"
	}
	return slices.Concat([]string{"java"}, small,
		[]string{"-Xmx512m", "-Dorg.slf4j.simpleLogger.defaultLogLevel=info", "-cp", path}, args)
}
