package loader

import (
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/protocol/config"
)

func sampleFile(t testing.TB, name string) string {
	t.Helper()
	b, err := os.ReadFile("testdata/files/" + name + ".properties")
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func mustLoad(t *testing.T, g Given) (*config.Settings, *config.Broker) {
	t.Helper()
	s, err := Load(g)
	if err != nil {
		t.Fatal(err)
	}
	b, err := config.EffectiveBroker(s, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	return s, b
}

// noticesAt returns the notices of one level as text.
func noticesAt(s *config.Settings, level slog.Level) (text string) {
	for _, n := range s.Notices {
		if n.Level == level {
			text += fmt.Sprintln(n.Message, n.Attrs)
		}
	}
	return text
}

// wantWords checks that text contains each of some words, which "|" separates.
func wantWords(t *testing.T, what, text, words string) {
	t.Helper()
	for _, w := range strings.Split(words, "|") {
		if !strings.Contains(text, w) {
			t.Errorf("%s: %q is missing in %q", what, w, text)
		}
	}
}

func addresses(s *config.Settings) string {
	return fmt.Sprintf("%s node %d %s:%d as %s:%d raft %s %v bootstrap=%t join=%s", s.Mode, s.NodeID, s.BindAddr,
		s.KafkaPort, s.AdvertisedHost, s.AdvertisedPort, s.RaftAddr, s.Peers, s.Bootstrap, s.Join)
}

func TestKafkaFiles(t *testing.T) {
	for name, want := range map[string]string{
		"single": "standalone node 1 0.0.0.0:9092 as localhost:9092 raft  [] bootstrap=false join=",
		"cluster": "raft-cluster node 2 0.0.0.0:9092 as kafka-2:9092 raft 0.0.0.0:9093 " +
			"[{1 kafka-1:9093} {3 kafka-3:9093}] bootstrap=true join=",
		"zookeeper": "standalone node 0 127.0.0.1:9192 as kafka.example:9192 raft  [] bootstrap=false join=",
	} {
		text := sampleFile(t, name)
		first, _ := mustLoad(t, given(config.Standalone, "", "", text))
		if got := addresses(first); got != want || first.DataDir != "/srv/kafka" {
			t.Errorf("%s:\n got %s in %s\nwant %s", name, got, first.DataDir, want)
		}
		if w := noticesAt(first, slog.LevelWarn); (w != "") != (name == "zookeeper") {
			t.Errorf("%s: %s", name, w)
		}
		wantWords(t, name, noticesAt(first, slog.LevelInfo), "have no effect")
		for _, ending := range []string{"\r", "\r\n"} {
			s, _ := mustLoad(t, given(config.Standalone, "", "", strings.ReplaceAll(text, "\n", ending)))
			if !reflect.DeepEqual(s, first) {
				t.Errorf("%s with line ending %q: %+v", name, ending, s)
			}
		}
	}
}

func TestPrecedenceOfKafkaSettings(t *testing.T) {
	g := given(config.Standalone, "", "KAFKA_NUM_PARTITIONS=3 KAFKA_CFG_NUM_PARTITIONS=4",
		"num.partitions=x\nnum.partitions 2")
	g.Overrides = []string{"num.partitions=9", "num.partitions=5"}
	for want := int32(5); want >= 2; want-- {
		if _, b := mustLoad(t, g); b.NumPartitions != want {
			t.Errorf("got %d, want %d", b.NumPartitions, want)
		}
		if g.Overrides != nil {
			g.Overrides = nil
		} else if len(g.Environ) > 0 {
			g.Environ = g.Environ[:len(g.Environ)-1]
		}
	}
	g = given(config.Standalone, "", "CHRONIK_NODE_ID=3 KAFKA_BROKER_ID=2 KAFKA_LOG_RETENTION_HOURS=-1", "node.id=1")
	s, b := mustLoad(t, g)
	if s.NodeID != 3 || b.TopicDefaults.RetentionMs != -1 {
		t.Errorf("node %d, retention %d", s.NodeID, b.TopicDefaults.RetentionMs)
	}
	want := []string{"command line", "CHRONIK_NODE_ID", "KAFKA_BROKER_ID KAFKA_LOG_RETENTION_HOURS", "node.conf"}
	if !slices.Equal(s.Sources, want) {
		t.Errorf("sources: %q", s.Sources)
	}
	g.Overrides = []string{"node.id=4"}
	if s, _ := mustLoad(t, g); s.NodeID != 4 {
		t.Errorf("with --override: node %d", s.NodeID)
	}
}

func TestKeyOfVariable(t *testing.T) {
	for name, want := range map[string]string{
		"ABC_DEF": "abc.def", "ABC__DEF": "abc_def", "ABC___DEF": "abc-def",
		"LISTENER_NAME_SASL_SSL_SCRAM_SHA_256_SASL_X": "listener.name.sasl_ssl.scram-sha-256.sasl.x",
	} {
		if got := keyOfVariable(name); got != want {
			t.Errorf("%s: %s", name, got)
		}
	}
}

// TestForeignVariablesChangeNothing sets variables of the JVM, of clients and of Kubernetes.
func TestForeignVariablesChangeNothing(t *testing.T) {
	want, _ := mustLoad(t, given(config.Standalone, "", "", ""))
	for _, v := range strings.Fields(`KAFKA_OPTS=-Djava.security.auth.login.config=x KAFKA_HEAP_OPTS=-Xmx1G
		KAFKA_HOME=/opt KAFKA_BOOTSTRAP_SERVERS=h:1 KAFKA_BOOTSTRAP=h:1 KAFKA_CONFIG=client.conf KAFKA_PEERS=x
		KAFKA_RACK=r KAFKA_PORT=1 KAFKA_HOST_NAME=elsewhere KAFKA_SECURITY_PROTOCOL=SASL_SSL KAFKA_SASL_PASSWORD=x
		KAFKA_SASL_MECHANISM=PLAIN KAFKA_SASL_JAAS_CONFIG=x KAFKA_SSL_TRUSTSTORE_LOCATION=/missing
		KAFKA_SSL_KEYSTORE_TYPE=x KAFKA_COMPRESSION_TYPE=none KAFKA_REQUEST_TIMEOUT_MS=30s KAFKA_NUM_PARTITIONS=
		KAFKA_CFG_NODE_ID= KAFKA_LOG_DIRS= KAFKA_PORT=tcp://10.0.0.1:9092 KAFKA_SERVICE_HOST=10.0.0.1
		CHRONIK_KAFKA_PORT=tcp://10.0.0.1:9092 CHRONIK_METRICS_PORT=tcp://10.0.0.1:9093 CHRONIK_UNHEARD_OF=1
		CHRONIK_PORT_9092_TCP_ADDR=10.0.0.1 CHRONIK_SERVICE_PORT_KAFKA=9092`) {
		s, err := Load(given(config.Standalone, "", v, ""))
		if err != nil {
			t.Errorf("%s: %v", v, err)
			continue
		}
		s.Notices = nil
		if !reflect.DeepEqual(s, want) {
			t.Errorf("%s: %+v", v, s)
		}
	}
}

func TestWarnings(t *testing.T) {
	for _, c := range []struct{ env, file, words string }{
		{"", "num.partition=3", "unknown setting|node.conf line 1|num.partitions"},
		{"", "# only a comment", "no settings|node.conf"},
		{"", "kafka-prot=3", "kafka-port"},
		{"", "KAFKA_LOG_RETENTION_HOURS=1", "log.retention.hours"},
		{"", "\n\x1b[2Jx", `"\x1b[2Jx" (node.conf line 2)`},
		{"", strings.Repeat("MIIEvQ", 10), "text (node.conf line 1)"},
		{"", "unclean.leader.election.enable=true", "never elected automatically"},
		{"", "remote.log.storage.system.enable=true", "Tiered storage"},
		{"", "replica.selector.class=com.example.Selector", "fetch from the leader"},
		{"KAFKA_LOG_RETENTION_HOUR=1", "", "KAFKA_LOG_RETENTION_HOUR|log.retention.hours"},
		{"KAFKA_CFG_WHATEVER=1", "", "KAFKA_CFG_WHATEVER"},
		{"KAFKA_SSL_KEYSTORE_LOCATION=/k", "", "no listener uses TLS"},
		{"CHRONIK_DATADIR=/d", "", "CHRONIK_DATADIR|CHRONIK_DATA_DIR"},
		{"CHRONIK_PEERS=x", "", "CHRONIK_RAFT_PEERS"},
		{"CHRONIK_NUM_PARTITIONS=2", "", "KAFKA_NUM_PARTITIONS"},
	} {
		s, _ := mustLoad(t, given(config.Standalone, "", c.env, c.file))
		wantWords(t, c.env+c.file, noticesAt(s, slog.LevelWarn), c.words)
	}
}

func TestKafkaSettingsThatAreRefused(t *testing.T) {
	const voters = "controller.quorum.voters=1@a:9093,2@b:9093\n"
	const controller = "listeners=PLAINTEXT://:9092,C://:9093\ncontroller.listener.names=C\n"
	var junk strings.Builder
	for i := range maxUnknownKeys + 1 {
		fmt.Fprintf(&junk, "%d\n", i)
	}
	for _, c := range []struct{ env, file, words string }{
		{"", "ssl.client.auht=required", "may concern security|ssl.client.auth"},
		{"", "authoriser.class.name=x", "may concern security|authorizer.class.name"},
		{"", "cluster-secrt=x", "cluster-secret"},
		{"", "vendor.security.enable=true", "may concern security"},
		{"KAFKA_CFG_VENDOR_TLS=true", "", "KAFKA_CFG_VENDOR_TLS|may concern security"},
		{"KAFKA_CREATE_TOPIC_POLICY_CLASS_NAME=x", "", "KAFKA_CREATE_TOPIC_POLICY_CLASS_NAME|remove"},
		{"KAFKA_LISTENER_NAME_X_SSL_UNHEARD_OF=1", "", "KAFKA_LISTENER_NAME_X_SSL_UNHEARD_OF"},
		{"KAFKA_SSL_ENGINE_FACTORY_CLASS=x", "listeners=SSL://:9092", "KAFKA_SSL_ENGINE_FACTORY_CLASS"},
		{"KAFKA_NUM_PARTITIONS=many", "", "KAFKA_NUM_PARTITIONS|Not a number"},
		{"", "num.io.threads=many", "line 1|Not a number"},
		{"", "config.providers=env\nbroker.rack=${env:ZONE}", "line 2|config providers"},
		{"", junk.String(), "unknown settings"},
		{"", voters, "needs node.id"},
		{"", sampleFile(t, "cluster") + "controller.listener.names=QORUM", `must name one of the listeners|"QORUM"`},
		{"", voters + "node.id=3", "does not list this node (3)|--join"},
		{"", "controller.quorum.voters=1@a:9093\nnode.id=2", "does not list this node (2)"},
		{"", controller + "controller.quorum.bootstrap.servers=a:9093", "controller.quorum.voters"},
		{"", controller + "controller.quorum.bootstrap.servers=localhost:9093,b:9093", "controller.quorum.voters"},
		{"", voters + controller + "node.id=1\nlistener.security.protocol.map=C:SSL", "SSL"},
		{"", voters + controller + "node.id=1\nlistener.security.protocol.map=C:SASL_PLAINTEXT", "CLUSTER_SECRET"},
	} {
		_, err := Load(given(config.Standalone, "", c.env, c.file))
		wantWords(t, fmt.Sprintf("%s %.80q", c.env, c.file), fmt.Sprint(err), c.words)
	}
	g := given(config.Standalone, "", "", sampleFile(t, "cluster"))
	g.ExplicitMode = true
	_, err := Load(g)
	wantWords(t, "standalone", fmt.Sprint(err), "cluster of 3 nodes")
}

func TestZooKeeperClusterIsRefusedWithOneMessage(t *testing.T) {
	for _, extra := range []string{"default.replication.factor=3", "zookeeper.connect=a:2181,b:2181"} {
		_, err := Load(given(config.Standalone, "", "", sampleFile(t, "zookeeper")+"vendor.ssl=x\n"+extra))
		if err == nil || strings.Contains(err.Error(), "\n") {
			t.Fatalf("%s: %v", extra, err)
		}
		wantWords(t, extra, err.Error(), "describe a cluster|controller.quorum.voters")
	}
}

// TestDirectoryInUseIsChosen checks that reordering log.dirs does not start a node on an empty directory.
func TestDirectoryInUseIsChosen(t *testing.T) {
	g := given(config.Standalone, "", "KAFKA_LOG_DIRS=/a,/b KAFKA_LOG_DIR=/c", "")
	g.ReadFile = func(name string) ([]byte, error) {
		if name != "/b/format.json" {
			return nil, fs.ErrNotExist
		}
		return nil, nil
	}
	if s, _ := mustLoad(t, g); s.DataDir != "/b" {
		t.Error(s.DataDir)
	}
}

func TestClusterSecretKeepsItsBackslashes(t *testing.T) {
	if s, _ := mustLoad(t, given(config.Standalone, "", "", `cluster-secret=a\b\u`)); s.ClusterSecret != `a\b\u` {
		t.Error(s.ClusterSecret)
	}
}

func TestOneTemplateForAllNodes(t *testing.T) {
	const template = "node-id=ordinal+1 peers=1@c-0.c:7001,2@c-1.c:7002 bootstrap=true join=c-0.c:7001 "
	for _, c := range []struct{ hostname, flags, want string }{
		{"c-0", "", "node 1 0.0.0.0:9092 as c-0.c:9092 raft 0.0.0.0:7001 [{2 c-1.c:7002}] bootstrap=true join="},
		{"k8s-c1.zone9", "",
			"node 2 0.0.0.0:9092 as c-1.c:9092 raft 0.0.0.0:7002 [{1 c-0.c:7001}] bootstrap=true join="},
		{"c-12", "advertised-addr=x",
			"node 13 0.0.0.0:9092 as x:9092 raft 0.0.0.0:5001 [] bootstrap=false join=c-0.c:7001"},
		{"c.zone9", "advertised-addr=x", `host name "c.zone9" does not end in a number`},
	} {
		g := given(config.RaftCluster, template+c.flags, "", "")
		g.Hostname = c.hostname
		s, err := Load(g)
		got := fmt.Sprint(err)
		if err == nil {
			got = addresses(s)
		}
		wantWords(t, c.hostname, got, c.want)
	}
}

func TestClientCredentialsInTheShell(t *testing.T) {
	if s, _ := mustLoad(t, given(config.Standalone, "", "CHRONIK_CLIENT_USER=admin", "")); len(s.Notices) > 0 {
		t.Error(s.Notices)
	}
}

func TestAdvertisedListenerWithoutAHost(t *testing.T) {
	const variable = "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://:19092"
	s, _ := mustLoad(t, given(config.Standalone, "", variable, sampleFile(t, "cluster")))
	wantWords(t, "addresses", addresses(s), "as kafka-2:19092")
}

func TestMetricsPortAvoidsAListener(t *testing.T) {
	s, _ := mustLoad(t, given(config.Standalone, "", "",
		"listeners=PLAINTEXT://:9092,B://:9093\nlistener.security.protocol.map=B:PLAINTEXT,PLAINTEXT:PLAINTEXT"))
	if s.MetricsPort != 13092 {
		t.Error(s.MetricsPort)
	}
}

// TestLongLocks checks that the default lock duration of share groups may be an hour, as in Apache Kafka.
func TestLongLocks(t *testing.T) {
	s, err := Load(given(config.Standalone, "", "", "group.share.max.record.lock.duration.ms=3600000\ngroup.share.record.lock.duration.ms=3600000"))
	if err != nil {
		t.Fatal(err)
	}
	b, err := config.EffectiveBroker(s, nil, nil)
	if err != nil || config.GroupOf(nil, b).Share.LockDuration != time.Hour {
		t.Errorf("%v, %v", b.Groups.Defaults.Share.LockDuration, err)
	}
}

func TestConfigsWithoutEffectAreDescribed(t *testing.T) {
	dynamic := map[string]string{"num.io.threads": "16", "log.preallocate": "true"}
	if err := config.ValidateBroker(dynamic, true, config.Default()); err != nil || len(config.IgnoredBrokerConfigs(dynamic)) != 2 {
		t.Errorf("%v, %v", err, config.IgnoredBrokerConfigs(dynamic))
	}
	_, b := mustLoad(t, given(config.Standalone, "", "", "num.network.threads=7"))
	if !slices.ContainsFunc(config.DescribeBroker(b), func(d config.Described) bool {
		return d.Name == "num.network.threads" && *d.Value == "7" && d.Source == config.SourceStaticBroker
	}) {
		t.Error("num.network.threads is not described")
	}
}

func TestRefusedConfigsStopTheNode(t *testing.T) {
	for _, name := range config.RefusedBrokerConfigs() {
		if _, err := Load(given(config.Standalone, "", "", name+"=1")); err == nil {
			t.Errorf("%s is accepted", name)
		}
	}
}
