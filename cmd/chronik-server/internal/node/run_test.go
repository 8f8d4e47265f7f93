package node

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"chronik/actors/access/auth"
	"chronik/actors/broker"
	"chronik/actors/netio"
	"chronik/protocol/config"
)

// TestNoMetricsPort checks that with port 0 there is no HTTP server, and the banner mentions none.
func TestNoMetricsPort(t *testing.T) {
	n := &server{settings: &config.Settings{BindAddr: "127.0.0.1"}, log: slog.New(slog.DiscardHandler), metrics: metrics.NewSet(), handle: &broker.Handle{}}
	defer func() { n.observer.Close() }()
	if err := n.observe(); err != nil || n.observer != nil {
		t.Fatalf("%v, %+v", err, n.observer)
	}
	var told strings.Builder
	if n.banner(&told, time.Second); strings.Contains(told.String(), "/metrics") {
		t.Fatal(told.String())
	}
}

// TestBannerNamesWhereItListens checks that the commands in the banner also work if the node listens on one
// address only.
func TestBannerNamesWhereItListens(t *testing.T) {
	for bind, want := range map[string]string{"10.0.0.5": "10.0.0.5:9092", "0.0.0.0": "localhost:9092", "::": "localhost:9092"} {
		n := &server{settings: &config.Settings{BindAddr: bind, KafkaPort: 9092}, handle: &broker.Handle{}}
		var told strings.Builder
		if n.banner(&told, time.Second); !strings.Contains(told.String(), "chronik-server cluster status -b "+want) {
			t.Errorf("--bind-addr %s: %s", bind, &told)
		}
	}
}

func TestBannerNamesWhatIsAdvertised(t *testing.T) {
	for host, want := range map[string]string{"": "(advertised: the IP address at which", "kafka": "(advertised: kafka:9092)"} {
		s := &config.Settings{BindAddr: "0.0.0.0", KafkaPort: 9092, AdvertisedHost: host, InImage: true}
		var told strings.Builder
		(&server{settings: s, handle: &broker.Handle{}}).banner(&told, time.Second)
		advises := strings.Contains(told.String(), "add --advertised-addr localhost")
		if !strings.Contains(told.String(), want) || advises != (host == "") {
			t.Errorf("--advertised-addr %q: %s", host, &told)
		}
	}
}

// TestForeignBindAddr checks that the error for a foreign --bind-addr names the address, not the port that is
// opened first.
func TestForeignBindAddr(t *testing.T) {
	s := &config.Settings{BindAddr: "192.0.2.1", MetricsPort: 9093} // for documentation: no machine has it
	n := &server{settings: s, log: slog.New(slog.DiscardHandler), metrics: metrics.NewSet()}
	var err error
	if n.auth, err = auth.Open(netio.NewEnv(n.log, nil), s); err != nil {
		t.Fatal(err)
	}
	if err = n.observe(); err == nil {
		t.Fatal("it listens")
	}
	if text := refusal(err, s).Error(); !strings.HasPrefix(text, "--bind-addr 192.0.2.1: ") || strings.Contains(text, "--metrics-port") {
		t.Fatal(text)
	}
}

// TestForgottenDirectory checks that a node of a raft-cluster does not start without data beside the data of
// a standalone node, unless it joins a cluster, where that data cannot be used; and the other way round.
func TestForgottenDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Mkdir("data", 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile("data/"+formatName, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	s := &config.Settings{Mode: config.RaftCluster, DataDir: "./data/node-2"}
	if d := forgotten(s); d != "./data" {
		t.Errorf("without --join: %q", d)
	}
	s.Join = "localhost:9192"
	if d := forgotten(s); d != "" {
		t.Errorf("with --join: %q", d)
	}
	s = &config.Settings{Mode: config.Standalone, DataDir: "./data"}
	if d := forgotten(s); d != "" {
		t.Errorf("its own: %q", d)
	}
	if err := os.Mkdir("data/node-3", 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename("data/"+formatName, "data/node-3/"+formatName); err != nil {
		t.Fatal(err)
	}
	if d := forgotten(s); d != "./data/node-3" {
		t.Errorf("standalone: %q", d)
	}
	s.DataDirGiven = true
	if d := forgotten(s); d != "" {
		t.Errorf("with --data-dir: %q", d)
	}
}

// TestWarnsWithoutSecret checks that only nodes of a cluster without a secret print the warning.
func TestWarnsWithoutSecret(t *testing.T) {
	for _, c := range []struct {
		settings config.Settings
		warned   bool
	}{
		{config.Settings{Mode: config.RaftCluster}, true},
		{config.Settings{Mode: config.RaftCluster, ClusterSecret: "s"}, false},
		{config.Settings{Mode: config.RaftCluster, RaftAddr: "127.0.0.1:5001"}, false},
		{config.Settings{Mode: config.Standalone}, false},
	} {
		var banner strings.Builder
		n := &server{settings: &c.settings, log: slog.New(slog.DiscardHandler), handle: &broker.Handle{}}
		n.banner(&banner, time.Second)
		if said := strings.Contains(banner.String(), "--cluster-secret is not set"); said != c.warned {
			t.Errorf("%+v: %v", c.settings, said)
		}
	}
}

// TestStopWhileStarting checks that a node can be stopped during recovery, which may take a while.
func TestStopWhileStarting(t *testing.T) {
	stopped, stop := context.WithCancel(context.Background())
	ended, err := startUnless(stopped, func() error { stop(); select {} })
	if !ended || err != nil {
		t.Errorf("ended: %v, %v", ended, err)
	}
	refused := errors.New("refused")
	if ended, err := startUnless(context.Background(), func() error { return refused }); ended || err != refused {
		t.Errorf("ended: %v, %v", ended, err)
	}
}

func TestReachable(t *testing.T) {
	for listen, want := range map[string]string{
		"[::]:9093": "node-1:9093", "0.0.0.0:9093": "node-1:9093", "[::1]:9093": "[::1]:9093", "": "",
	} {
		if got := reachable(listen, "node-1"); got != want {
			t.Errorf("reachable(%q) = %q, want %q", listen, got, want)
		}
	}
}

func TestBannerAdmitsAnOpenPort(t *testing.T) {
	for host, open := range map[string]bool{"0.0.0.0": true, "192.0.2.1": true, "127.0.0.1": false} {
		if got := loginWarnings(&config.Settings{BindAddr: host, KafkaPort: 9092}); (len(got) > 0) != open {
			t.Errorf("%s: %q", host, got)
		}
	}
	if got := boundText("[::]:9092"); got != "localhost:9092 and all other addresses of this machine" {
		t.Error(got)
	}
}
