package inprocess

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/cluster"
	"chronik/actors/peerlink"
	"chronik/cmd/chronik-server/credentials"
)

// secrets are the settings of a node's peer port.
type secrets struct {
	secret, previous string
	optional         bool
}

// relaunch restarts a node with other secrets, and does not wait for it.
func relaunch(t *testing.T, c *Cluster, id int, with secrets) {
	t.Helper()
	if err := c.StopNode(id); err != nil {
		t.Fatal(err)
	}
	s := &c.nodes[id-1].settings
	s.ClusterSecret = with.secret
	s.PreviousClusterSecret = with.previous
	s.ClusterSecretOptional = with.optional
	if err := c.launch(id - 1); err != nil {
		t.Fatal(err)
	}
}

// tap forwards connections to an address, and records what is sent there and back.
func tap(t *testing.T, to string, record io.Writer) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	forward := func(from, to net.Conn) {
		_, _ = io.Copy(io.MultiWriter(to, record), from)
		_, _ = from.Close(), to.Close()
	}
	go func() {
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			out, err := net.Dial("tcp", to)
			if err != nil {
				_ = in.Close()
				continue
			}
			go forward(in, out)
			go forward(out, in)
		}
	}()
	return l.Addr().String()
}

// TestClusterSecretNodeByNode adds a secret to a running cluster and rotates it. The cluster has two nodes, so a
// restarted one is ready only if it has a link with the other, whose settings are one step behind or the same.
func TestClusterSecretNodeByNode(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	var log, traffic logBuffer
	c := startWith(t, Options{Nodes: 2, Log: slog.New(slog.NewTextHandler(&log, nil))})
	for i, n := range c.nodes {
		n.settings.Peers = append(n.settings.Peers[:0:0], n.settings.Peers[0])
		n.settings.Peers[0].Addr = tap(t, c.nodes[1-i].settings.RaftAddr, &traffic)
	}
	restart := func(id int, with secrets) {
		t.Helper()
		relaunch(t, c, id, with)
		if err := c.await(id - 1); err != nil {
			t.Fatalf("with %+v: %v", with, err)
		}
	}
	create := func(topic string) {
		req := &kmsg.CreateTopicsRequest{TimeoutMillis: 30_000,
			Topics: []kmsg.CreateTopicsRequestTopic{{Topic: topic, NumPartitions: 1, ReplicationFactor: 2}}}
		cl := clientOf(t, c.Addrs()[0])
		waitUntil(t, "the topic exists", func() bool {
			return askSeed[*kmsg.CreateTopicsResponse](t, cl, req).Topics[0].ErrorCode == 36
		})
	}
	restart(2, secrets{}) // either node may dial, so both must know their tap
	restart(1, secrets{secret: "first", optional: true})
	create("in-plaintext")
	restart(2, secrets{secret: "first"})
	restart(1, secrets{secret: "second", previous: "first"})
	restart(2, secrets{secret: "second"})
	create("under-tls")
	roundTripRecord(t, c.Addrs()[0], "under-tls", credentials.Credentials{})
	if !traffic.contains("in-plaintext") || traffic.contains("under-tls") {
		t.Error("only the traffic before all nodes had the secret must be readable")
	}
	checkStrangersLearnNothing(t, c.nodes[1].settings.RaftAddr)
	relaunch(t, c, 2, secrets{secret: "third"})
	waitUntil(t, "a different secret is reported", func() bool { return log.contains("node 2 has a different --cluster") })
	relaunch(t, c, 2, secrets{})
	waitUntil(t, "a missing secret is reported", func() bool { return log.contains("node 2 does not complete a TLS") })
}

func checkStrangersLearnNothing(t *testing.T, addr string) {
	t.Helper()
	for _, secured := range []bool{false, true} {
		hello, _ := json.Marshal(peerlink.Hello{Node: 7, Joining: true, Secured: secured,
			Row: cluster.Node{Supports: cluster.OwnSupport()}})
		w := mustDial(t, addr, credentials.Credentials{})
		reply, _ := w.exchange(append([]byte{1, 1}, hello...))
		if rest, _ := io.ReadAll(w); len(rest) > 0 || !strings.Contains(string(reply), peerlink.PlaintextRefusal) {
			t.Errorf("a hello in plaintext got %q, then %q", reply, rest)
		}
	}
	conn, err := tls.Dial("tcp", addr, &tls.Config{InsecureSkipVerify: true})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	_, _ = conn.Write(make([]byte, 64))
	if got, _ := io.ReadAll(conn); !bytes.Equal(got, make([]byte, 32)) {
		t.Errorf("a wrong proof got %x", got)
	}
}
