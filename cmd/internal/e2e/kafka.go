package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// Kafka is an Apache Kafka 4.4.0 broker (KRaft, combined roles), for comparison.
type Kafka struct {
	*Process
	Addr string
	Dir  string
	line []string // its command line
}

// KafkaProperties returns Kafka's default config/server.properties with these ports and this directory. Lines
// in extra override it.
func KafkaProperties(dir string, port, controller int, extra ...string) string {
	return strings.Join(append([]string{
		"process.roles=broker,controller",
		"node.id=1",
		fmt.Sprintf("controller.quorum.bootstrap.servers=localhost:%d", controller),
		fmt.Sprintf("listeners=PLAINTEXT://localhost:%d,CONTROLLER://localhost:%d", port, controller),
		fmt.Sprintf("advertised.listeners=PLAINTEXT://localhost:%d,CONTROLLER://localhost:%d", port, controller),
		"inter.broker.listener.name=PLAINTEXT",
		"controller.listener.names=CONTROLLER",
		"listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
		"num.network.threads=3", "num.io.threads=8",
		"socket.send.buffer.bytes=102400", "socket.receive.buffer.bytes=102400", "socket.request.max.bytes=104857600",
		"log.dirs=" + filepath.Join(dir, "logs"),
		"num.partitions=1", "num.recovery.threads.per.data.dir=1",
		"offsets.topic.replication.factor=1", "share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1",
		"transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1",
		"log.retention.hours=168", "log.segment.bytes=1073741824", "log.retention.check.interval.ms=300000",
	}, extra...), "\n") + "\n"
}

// StartKafka starts Apache Kafka with a new directory. Lines in extra override its properties.
func StartKafka(t testing.TB, heap string, extra ...string) *Kafka {
	t.Helper()
	ports := FreePorts(t, 2)
	k := NewKafka(t, heap, ports[0], ports[1], []string{"--standalone"}, extra...)
	k.Launch(t)
	k.Await(t)
	return k
}

// StartKafkas starts a cluster of n nodes, each of which is a broker and a controller.
func StartKafkas(t testing.TB, n int, heap string, extra ...string) []*Kafka {
	t.Helper()
	ports := FreePorts(t, 2*n)
	var voters []string
	for i := range n {
		voters = append(voters, fmt.Sprintf("%d@localhost:%d", i+1, ports[n+i]))
	}
	var ks []*Kafka
	for i := range n {
		own := append([]string{fmt.Sprintf("node.id=%d", i+1), "controller.quorum.bootstrap.servers=", "controller.quorum.voters=" + strings.Join(voters, ",")}, extra...)
		k := NewKafka(t, heap, ports[i], ports[n+i], nil, own...)
		k.Launch(t)
		ks = append(ks, k)
	}
	for _, k := range ks {
		k.Await(t)
	}
	return ks
}

// NewKafka returns a broker with a new, formatted directory, without starting it.
func NewKafka(t testing.TB, heap string, port, controller int, format []string, extra ...string) *Kafka {
	t.Helper()
	cp := Classpath(t) + string(os.PathListSeparator) + Classes
	dir := t.TempDir()
	props := filepath.Join(dir, "server.properties")
	if err := os.WriteFile(props, []byte(KafkaProperties(dir, port, controller, extra...)), 0o644); err != nil {
		t.Fatal(err)
	}
	args := append([]string{"-Xshare:auto", "-cp", cp, "kafka.tools.StorageTool", "format", "-t", "MkU3OEVBNTcwNTJENDM2Qk", "-c", props}, format...)
	if out, err := Run(t, time.Minute, "", "java", args...); err != nil {
		t.Fatalf("formatting Kafka's directory: %v\n%s", err, out)
	}
	return &Kafka{Addr: fmt.Sprintf("localhost:%d", port), Dir: dir, line: append(append([]string{"java", "-Xmx" + heap, "-Xms" + heap}, scriptJVM...), "-Dorg.slf4j.simpleLogger.defaultLogLevel=info", "-cp", cp, "kafka.Kafka", props)}
}

// scriptJVM are the JVM options that Kafka's own scripts use, apart from the heap size.
var scriptJVM = []string{"-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35", "-XX:+ExplicitGCInvokesConcurrent", "-Djava.awt.headless=true"}

// Launch starts the broker, possibly again.
func (k *Kafka) Launch(t testing.TB) {
	t.Helper()
	k.Process = Start(t, "apache-kafka", k.Dir, nil, k.line[0], k.line[1:]...)
}

func (k *Kafka) Await(t testing.TB) {
	t.Helper()
	k.WaitLine(t, `Kafka Server started|KafkaServer id=\d+\] started|started \(kafka`, 5*time.Minute)
}
