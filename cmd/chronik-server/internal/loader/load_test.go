package loader

import (
	"errors"
	"fmt"
	"io/fs"
	"reflect"
	"slices"
	"strings"
	"testing"

	"chronik/protocol/config"
)

// given are settings as a person gives them: a command line, NAME=value of the environment, and the lines of node.conf.
func given(mode config.Mode, flags, env, file string) Given {
	g := Given{Mode: mode, Flags: map[string]string{}}
	for _, f := range strings.Fields(flags) {
		name, value, _ := strings.Cut(f, "=")
		g.Flags[name] = value
	}
	if file != "" {
		g.Flags["config"] = "node.conf"
	}
	g.Environ = strings.Fields(env)
	g.ReadFile = func(name string) ([]byte, error) {
		if name != "node.conf" {
			return nil, fs.ErrNotExist
		}
		return []byte(file), nil
	}
	return g
}

const inCluster = "node-id=1 advertised-addr=me "

// TestPrecedence checks that flags override the environment, the environment the file, and the file the
// defaults.
func TestPrecedence(t *testing.T) {
	for _, c := range []struct {
		name, key, flag, env, file, def string
		get                             func(*config.Settings) any
	}{
		{"kafka-port", "kafka-port", "1001", "1002", "1003", "9092", func(s *config.Settings) any { return s.KafkaPort }},
		{"node-id", "broker.id", "11", "12", "13", "-1", func(s *config.Settings) any { return s.NodeID }},
		{"data-dir", "log.dirs", "/flag", "/env", "/file", "./data", func(s *config.Settings) any { return s.DataDir }},
		{"log-level", "log-level", "error", "warn", "debug", "info", func(s *config.Settings) any { return s.LogLevel }},
		{"file-metadata", "file-metadata", "true", "false", "true", "false", func(s *config.Settings) any { return s.FileMetadata }},
		{"bind-addr", "listeners", "127.0.0.1", "127.0.0.2", "PLAINTEXT://127.0.0.3:9092", "0.0.0.0", func(s *config.Settings) any { return s.BindAddr }},
	} {
		flag, env, file := c.name+"="+c.flag, config.FindOption(c.name).Env+"="+c.env, c.key+"="+c.file
		fromFile := strings.TrimSuffix(strings.TrimPrefix(c.file, "PLAINTEXT://"), ":9092")
		for _, step := range []struct{ flag, env, file, want string }{{flag, env, file, c.flag}, {"", env, file, c.env}, {"", "", file, fromFile}, {"", "", "", c.def}} {
			s, err := Load(given(config.Standalone, step.flag, step.env, step.file))
			if err != nil {
				t.Errorf("%+v: %v", step, err)
			} else if got := fmt.Sprint(c.get(s)); got != step.want {
				t.Errorf("%+v: %s", step, got)
			}
		}
	}
}

// TestEveryOption sets each option in all three ways and by all its names, and expects the same effect.
func TestEveryOption(t *testing.T) {
	values := map[string]string{"kafka-port": "1234", "bind-addr": "127.0.0.1", "advertised-addr": "other", "advertised-port": "1234", "node-id": "7", "data-dir": "/d",
		"file-metadata": "true", "rack": "r", "cluster-secret": "s", "metrics-port": "1234", "log-level": "warn", "log-format": "json", "enable-fault-injection": "true",
		"raft-addr": "127.0.0.1:1234", "peers": "2@b:1,3@c:1", "join": "b:1", "bootstrap": "true",
		"lost-directory": "00112233445566778899aabbccddeeff"}
	for name, v := range values { // options from addOptions are tested with their feature
		o := config.FindOption(name)
		base := strings.Join(slices.DeleteFunc(strings.Fields(inCluster), func(f string) bool { return strings.HasPrefix(f, o.Name+"=") }), " ") + " "
		load := func(flags, env, file string) *config.Settings {
			s, err := Load(given(config.RaftCluster, base+flags, env, file))
			if err != nil {
				t.Fatalf("--%s, by %s%s%s: %v", o.Name, flags, env, file, err)
			}
			s.ConfigFile, s.Sources = "", nil // they tell where settings came from
			return s
		}
		want := load(o.Name+"="+v, "", "")
		if _, err := Load(given(config.RaftCluster, base, "", "")); err == nil && reflect.DeepEqual(load("", "", ""), want) {
			t.Errorf("--%s has no effect", o.Name)
		}
		if got := load("", o.Env+"="+v, ""); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, the flag: %+v", o.Env, got, want)
		}
		for _, key := range append([]string{o.Name}, o.Keys...) {
			if got := load("", "", key+"="+v); !reflect.DeepEqual(got, want) {
				t.Errorf("%s in the file: %+v, the flag: %+v", key, got, want)
			}
		}
	}
}

// TestAddressesAndPorts checks the addresses and ports that follow from the given settings, or from none.
func TestAddressesAndPorts(t *testing.T) {
	for _, c := range []struct {
		mode              config.Mode
		flags, file, want string // kafka, metrics, advertised host and port
	}{
		{config.Standalone, "", "", "9092 9093  0"},
		{config.Standalone, "kafka-port=9192", "", "9192 13192  0"},
		{config.Standalone, "metrics-port=0", "", "9092 0  0"},
		{config.Standalone, "advertised-addr=h kafka-port=1", "", "1 4001 h 1"},
		{config.Standalone, "advertised-addr=h:5", "", "9092 9093 h 5"},
		{config.Standalone, "advertised-addr=h advertised-port=6", "", "9092 9093 h 6"},
		{config.Standalone, "advertised-port=6", "advertised.listeners=PLAINTEXT://h:5", "9092 9093 h 6"},
		{config.Standalone, "advertised-addr=h:5", "advertised-port=6", "9092 9093 h 5"},
		{config.Standalone, "advertised-addr=h", "advertised-port=6", "9092 9093 h 6"},
		{config.Standalone, "advertised-addr=[fe80::1]:7", "", "9092 9093 fe80::1 7"},
		{config.Standalone, "advertised-addr=fe80::1", "", "9092 9093 fe80::1 9092"},
		{config.Standalone, "", "listeners=PLAINTEXT://[::1]:8\nadvertised.listeners = PLAINTEXT://[fe80::1]:9", "8 4008 fe80::1 9"},
		{config.Standalone, "", "\ufeffkafka-port=8\r\nmetrics-port=9\r\n", "8 9  0"}, // as editors on Windows write it
		{config.RaftCluster, inCluster, "", "9092 13092 me 9092"},
		{config.RaftCluster, "node-id=1 bind-addr=10.0.0.1", "", "9092 13092 10.0.0.1 9092"},
	} {
		s, err := Load(given(c.mode, c.flags, "", c.file))
		if err != nil {
			t.Errorf("%s %s%s: %v", c.mode, c.flags, c.file, err)
		} else if got := fmt.Sprint(s.KafkaPort, " ", s.MetricsPort, " ", s.AdvertisedHost, " ", s.AdvertisedPort); got != c.want {
			t.Errorf("%s %s%s: %q, wanted %q", c.mode, c.flags, c.file, got, c.want)
		}
	}
	s, err := Load(given(config.RaftCluster, inCluster, "CHRONIK_RAFT_PEERS=2@[fe80::2]:5001,3@c:5001", ""))
	if err != nil || s.RaftAddr != "0.0.0.0:5001" || !reflect.DeepEqual(s.Peers, []config.Peer{{ID: 2, Addr: "[fe80::2]:5001"}, {ID: 3, Addr: "c:5001"}}) {
		t.Errorf("%+v, %v", s, err)
	}
}

// TestLoadRefuses checks that each refusal names the source of the value, and says what would be right.
func TestLoadRefuses(t *testing.T) {
	for _, c := range []struct {
		mode             config.Mode
		flags, env, file string
		words            string // separated by |
	}{
		{config.Standalone, "kafka-port=x", "", "", `--kafka-port: invalid port "x"`},
		{config.Standalone, "", "CHRONIK_KAFKA_PORT=70000", "", `CHRONIK_KAFKA_PORT: invalid port "70000"`},
		{config.Standalone, "", "", "# ports\nkafka-port=0", `kafka-port (node.conf line 2): invalid port "0"`},
		{config.Standalone, "", "CHRONIK_NODE_ID=-1", "", "CHRONIK_NODE_ID"},
		{config.Standalone, "", "", "broker.id=x", "broker.id (node.conf line 1)"},
		{config.Standalone, "file-metadata=maybe", "", "", "--file-metadata"},
		{config.Standalone, "", "CHRONIK_LOG_FORMAT=xml", "", "CHRONIK_LOG_FORMAT|text, json"},
		{config.Standalone, "advertised-addr=[::1", "", "", "--advertised-addr|closing bracket"},
		{config.Standalone, "advertised-addr=1.2.3", "", "", "--advertised-addr|invalid IP address"},
		{config.Standalone, "advertised-addr=[::]", "", "", "--advertised-addr|wildcard"},
		{config.Standalone, "advertised-addr=h:1 advertised-port=2", "", "", "--advertised-addr|--advertised-port"},
		{config.Standalone, "bind-addr=1.2.3.4:5", "", "", "--bind-addr|--kafka-port"},
		{config.Standalone, "metrics-port=9092", "", "", "--metrics-port|--kafka-port"},
		{config.Standalone, "metrics-port=0 enable-fault-injection=true", "", "", "--enable-fault-injection|--metrics-port"},
		{config.Standalone, "", "", "node.id=1\nbroker.id=2", "broker.id (node.conf line 2)|node.id (node.conf line 1)"},
		{config.Standalone, "", "", "group.consumer.assignors=", "line 1|'group.consumer.assignors' must not be empty"},
		{config.Standalone, "", "", "group.consumer.session.timeout.ms=5000", "node.conf|group.consumer.session.timeout.ms must be greater than group.consumer.heartbeat.interval.ms"},
		{config.Standalone, "", "", "group.streams.heartbeat.interval.ms=50000", "group.streams.session.timeout.ms must be greater than"},
		{config.Standalone, "config=missing", "", "", "--config"},
		{config.Standalone, "config=", "", "", "--config is empty"},
		{config.Standalone, "data-dir=", "", "", "--data-dir is empty"},
		{config.Standalone, "", "", "log.dirs=", "log.dirs (node.conf line 1) is empty"},
		{config.Standalone, "cluster-secret=", "", "", "--cluster-secret is empty"},
		{config.Standalone, "", "CHRONIK_RAFT_PEERS=2@b:1", "", "multi-node needs raft-cluster: CHRONIK_RAFT_PEERS"},
		{config.Standalone, "", "", "peers=2@b:1", "multi-node needs raft-cluster: peers (node.conf line 1)"},
		{config.RaftCluster, "advertised-addr=a", "", "", "--node-id"},
		{config.RaftCluster, "node-id=1", "", "", "--advertised-addr"},
		{config.RaftCluster, inCluster + "peers=2@b", "", "", `--peers: invalid entry "2@b": missing port`},
		{config.RaftCluster, inCluster + "bootstrap=true peers=", "", "", "--peers is empty"},
		{config.RaftCluster, inCluster + "join= lost-directory=", "", "", "--join is empty|--lost-directory is empty"},
		{config.RaftCluster, inCluster, "CHRONIK_RAFT_PEERS=2@b:1,2@c:1", "", "CHRONIK_RAFT_PEERS|listed twice"},
		{config.RaftCluster, inCluster, "", "peers=2@b:1,3@b:1", "peers (node.conf line 1)|same address"},
		{config.RaftCluster, inCluster + "join=b:1 bootstrap=true", "", "", "--join and --bootstrap"},
		{config.RaftCluster, inCluster + "peers=2@0.0.0.0:1", "", "", "--peers|wildcard"},
		{config.RaftCluster, inCluster + "lost-directory=abc", "", "", "--lost-directory|invalid directory id"},
		{config.RaftCluster, inCluster + "raft-addr=0.0.0.0:9092", "", "", "--raft-addr|--kafka-port"},
	} {
		_, err := Load(given(c.mode, c.flags, c.env, c.file))
		if err == nil {
			err = errors.New("accepted")
		}
		for _, w := range strings.Split(c.words, "|") {
			if !strings.Contains(err.Error(), w) {
				t.Errorf("%s %s %s %q: %q is missing in: %v", c.mode, c.flags, c.env, c.file, w, err)
			}
		}
	}
}
