package inprocess

import (
	"errors"
	"net"
	"os"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
)

// TestStoppedNodeHangsUp: when a node stops, the connections of its clients are closed, as when a server's
// process ends.
func TestStoppedNodeHangsUp(t *testing.T) {
	c, err := Start(Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Stop()
	client, err := net.Dial("tcp", c.Addrs()[0])
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	// An answer shows that the connection is served: ApiVersions 0.
	if _, err := client.Write([]byte{0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, 0, 0}); err != nil {
		t.Fatal(err)
	}
	b := make([]byte, 64<<10)
	if _, err := client.Read(b); err != nil {
		t.Fatal(err)
	}
	if err := c.StopNode(1); err != nil {
		t.Fatal(err)
	}
	_ = client.SetReadDeadline(time.Now().Add(5 * time.Second))
	for err == nil {
		_, err = client.Read(b)
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the node is stopped, and its client's connection is open")
	}
}

func TestAutopilotAdvisesUnlessConfigured(t *testing.T) {
	for want, configs := range map[string]map[string]string{"advise": nil, "heal": {"autopilot.mode": "heal"}} {
		c, err := Start(Options{Dir: t.TempDir(), Configs: configs})
		if err != nil {
			t.Fatal(err)
		}
		if got := c.nodes[0].handle.Node.Config().Autopilot.Mode; string(got) != want {
			t.Errorf("autopilot.mode=%s, want %s", got, want)
		}
		c.Stop()
	}
}

// TestStartAwaitsAddresses: the first snapshot has only the address of the node that formed the cluster.
func TestStartAwaitsAddresses(t *testing.T) {
	suite.Require(t, suite.Integration)
	c, err := Start(Options{Dir: t.TempDir(), Nodes: 3})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Stop()
	for i, n := range c.nodes {
		for id, row := range n.handle.Node.View.Image().Nodes {
			if got, want := address(int(row.Port)), c.Addrs()[id-1]; got != want {
				t.Errorf("node %d lists node %d at %s, want %s", i+1, id, got, want)
			}
		}
	}
}
