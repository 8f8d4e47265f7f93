package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// Net is a bridge with a network namespace for each node. The test and its clients are connected to the
// bridge itself.
type Net struct {
	id    string
	Hosts []string // IP addresses of the nodes
}

// givenSubnets has the subnets of the bridges that were created.
var givenSubnets = numbers{name: "subnets"}

// NewNet creates namespaces for n nodes. If that is not possible here, the test is skipped.
func NewNet(t testing.TB, n int) *Net {
	t.Helper()
	Needs(t, "ip", "nft", "tc")
	// Names and addresses are always new, as the kernel may take a while to remove deleted ones.
	k := os.Getpid() * 8
	for !givenSubnets.reserve(t, k%(50*250)) {
		k++
	}
	w := &Net{id: fmt.Sprintf("ck%d", k%1_000_000)}
	subnet := fmt.Sprintf("10.%d.%d", 200+k/250%50, k%250)
	if out, err := Run(t, 10*time.Second, "", "ip", "link", "add", w.id, "type", "bridge"); err != nil {
		Unavailable(t, fmt.Sprintf("network namespaces cannot be made here: %v %s", err, out))
	}
	t.Cleanup(func() { w.ip(t, "link", "del", w.id) })
	w.ip(t, "addr", "add", subnet+".254/24", "dev", w.id)
	w.ip(t, "link", "set", w.id, "up")
	for i := range n {
		ns, out, in := w.ns(i), fmt.Sprintf("%so%d", w.id, i), fmt.Sprintf("%si%d", w.id, i)
		w.ip(t, "netns", "add", ns)
		t.Cleanup(func() { w.ip(t, "netns", "del", ns) })
		w.ip(t, "link", "add", out, "type", "veth", "peer", "name", in)
		w.ip(t, "link", "set", out, "master", w.id, "up")
		w.ip(t, "link", "set", in, "netns", ns, "name", "eth0")
		w.Hosts = append(w.Hosts, fmt.Sprintf("%s.%d", subnet, i+1))
		w.ip(t, "-n", ns, "addr", "add", w.Hosts[i]+"/24", "dev", "eth0")
		w.ip(t, "-n", ns, "link", "set", "eth0", "up")
		w.ip(t, "-n", ns, "link", "set", "lo", "up")
	}
	return w
}

func (w *Net) ns(node int) string { return fmt.Sprintf("%sn%d", w.id, node) }

func (w *Net) ip(t testing.TB, args ...string) {
	t.Helper()
	if out, err := Run(t, 10*time.Second, "", "ip", args...); err != nil {
		t.Fatalf("ip %s: %v %s", strings.Join(args, " "), err, out)
	}
}

// Cluster returns nodes that run in the namespaces on the default ports, without starting them.
func (w *Net) Cluster(t testing.TB, flags ...string) *Cluster {
	t.Helper()
	c := &Cluster{}
	dir := t.TempDir()
	for i, host := range w.Hosts {
		var peers []string
		for j, other := range w.Hosts {
			if j != i {
				peers = append(peers, fmt.Sprintf("%d@%s:5001", j+1, other))
			}
		}
		data := filepath.Join(dir, fmt.Sprintf("node-%d", i+1))
		args := append([]string{"--advertised-addr", host, "--node-id", fmt.Sprint(i + 1), "--data-dir", data}, flags...)
		args = append(args, "raft-cluster", "--peers", strings.Join(peers, ","))
		if i == 0 {
			args = append(args, "--bootstrap")
		}
		c.Nodes = append(c.Nodes, &Node{ID: i + 1, Addr: host + ":9092", Dir: data, Args: args, Before: []string{"ip", "netns", "exec", w.ns(i)}})
	}
	return c
}

// Rules are nftables rules for a node's incoming and outgoing packets.
type Rules struct{ In, Out []string }

// Set replaces a node's rules. Without rules, everything passes.
func (w *Net) Set(t testing.TB, node int, r Rules) {
	t.Helper()
	script := "flush ruleset\ntable inet faults {\n chain in { type filter hook input priority 0; iif lo accept; " + strings.Join(r.In, "; ") +
		"; }\n chain out { type filter hook output priority 0; oif lo accept; " + strings.Join(r.Out, "; ") + "; }\n}\n"
	script = strings.ReplaceAll(script, "accept; ;", "accept;")
	if out, err := Run(t, 10*time.Second, script, "ip", "netns", "exec", w.ns(node), "nft", "-f", "-"); err != nil {
		t.Fatalf("%v\n%s\n%s", err, script, out)
	}
}

// Rate limits what a node sends, in the notation of tc (2mbit). "" removes the limit.
func (w *Net) Rate(t testing.TB, node int, rate string) {
	t.Helper()
	args := []string{"netns", "exec", w.ns(node), "tc", "qdisc", "del", "dev", "eth0", "root"}
	if rate != "" {
		args = append(args[:4], "qdisc", "add", "dev", "eth0", "root", "tbf", "rate", rate, "burst", "32kbit", "latency", "400ms")
	}
	w.ip(t, args...)
}
