package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
)

// fault runs `chronik-server fault …` against a node; it must succeed.
func (n *Node) fault(t testing.TB, args ...string) string {
	t.Helper()
	out, err := n.tryFault(t, args...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func (n *Node) tryFault(t testing.TB, args ...string) (out string, err error) {
	t.Helper()
	line := append(append([]string{"fault"}, args...), "--metrics-server", n.metricsAddr())
	out, err = Run(t, 30*time.Second, "", Binary(t), line...)
	t.Logf("node %d: %s\n%s", n.ID, strings.Join(line, " "), out)
	return out, err
}

// inForce expects a number of faults of a kind in a node's metrics.
func (n *Node) inForce(t testing.TB, kind string, want int64) {
	t.Helper()
	if got := metric(t, n, fmt.Sprintf(`chronik_faults_active\{kind=%q\}`, kind)); got != want {
		t.Fatalf("node %d: %d faults of kind %s in force, not %d", n.ID, got, kind, want)
	}
}

// rehearsed waits for the end of a fault.
func (n *Node) rehearsed(t testing.TB, id int, kind string) {
	t.Helper()
	n.WaitLine(t, fmt.Sprintf(`fault ended.*fault=%d .*status=expired`, id), 30*time.Second)
	n.inForce(t, kind, 0)
}

// TestFaultInjection injects every kind of fault into a cluster under load. Each must do what it says for the
// given time, and appear in the log and the metrics. Nothing acknowledged may be lost.
func TestFaultInjection(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c := StartCluster(t, 3, "--enable-fault-injection")
	CreateTopic(t, c.Addrs(), "rehearsal", 6, 3, nil)
	CreateTopic(t, c.Addrs(), "many", 20, 3, nil)
	c.AwaitInSync(t, "rehearsal")
	c.AwaitInSync(t, "many")
	c.Nodes[0].WaitLine(t, "ANYONE WHO CAN REACH THE METRICS PORT CAN MAKE THIS NODE FAIL", time.Second)
	// A replica that is paused answers nothing, not even that another leads now: its clients go on once their own time is up.
	load := StartLoad(t, c.Addrs(), "rehearsal", 2, 200, kgo.ProduceRequestTimeout(time.Second), kgo.RequestTimeoutOverhead(time.Second))
	load.Observe(t, 6)
	load.AwaitMore(t, 200, 20*time.Second)
	ids := map[*Node]int{}
	begin := func(n *Node, kind, lasts string, args ...string) (end func()) {
		t.Helper()
		n.fault(t, append([]string{"add", kind, "--for", lasts}, args...)...)
		ids[n]++
		n.WaitLine(t, fmt.Sprintf(`fault started.*fault=%d .*%s`, ids[n], kind), time.Second)
		n.inForce(t, kind, 1)
		id := ids[n]
		return func() {
			t.Helper()
			n.rehearsed(t, id, kind)
			c.AwaitInSync(t, "rehearsal")
		}
	}

	victim := c.Leader(t, "rehearsal", 0)
	end := begin(victim, "pause-replica", "12s", "--partition", "rehearsal-0")
	Eventually(t, 5*time.Second, "another leader", func() error {
		leaders, _, _, err := c.leaders(t, "rehearsal")
		if err == nil && leaders[0] == int32(victim.ID) {
			err = fmt.Errorf("still %d", victim.ID)
		}
		return err
	})
	t.Logf("every partition acknowledges after %v, the paused one's by another leader", load.AwaitEach(t, 6, 6*time.Second))
	end()

	for i, way := range []string{"both", "to", "from"} {
		n, other := c.Nodes[i], c.Nodes[(i+1)%3]
		before := silences(n, other)
		end = begin(n, "drop-link", "4s", "--node", fmt.Sprint(other.ID), "--direction", way)
		Eventually(t, 3*time.Second, "a link that is down", func() error {
			if silences(n, other) == before {
				return fmt.Errorf("nodes %d and %d still talk", n.ID, other.ID)
			}
			return nil
		})
		load.AwaitMore(t, 200, 20*time.Second)
		end()
	}

	victim = c.Leader(t, "many", 0)
	var others []*Node
	for _, n := range c.Nodes {
		if n != victim {
			others = append(others, n)
		}
	}
	quick := roundTrip(t, c, 0)
	end = begin(victim, "delay-link", "6s", "--node", fmt.Sprint(others[0].ID), "--delay", "150ms", "--direction", "to")
	end2 := begin2(t, victim, ids, "delay-link", "6s", "--node", fmt.Sprint(others[1].ID), "--delay", "150ms", "--direction", "from")
	late := roundTrip(t, c, 0)
	t.Logf("an acknowledgement took %v, over late links %v", quick, late)
	if late < 150*time.Millisecond {
		t.Errorf("%v is no delay", late)
	}
	load.AwaitMore(t, 100, 20*time.Second)
	end2()
	end()

	victim = c.Leader(t, "rehearsal", 1)
	// The others may have to be well for a while before they lead.
	begin(victim, "slow-fsync", "60s", "--delay", "2500ms")
	victim.WaitLine(t, "disk stalled", 10*time.Second)
	Eventually(t, 45*time.Second, "leaders elsewhere", func() error { return c.leadsNothing(t, "rehearsal", victim) })
	t.Logf("500 records in %v beside a slow disk", load.AwaitMore(t, 500, 15*time.Second))
	victim.mended(t, ids[victim], "slow-fsync")
	c.AwaitInSync(t, "rehearsal")

	victim = c.Leader(t, "rehearsal", 2)
	begin(victim, "fill-disk", "60s")
	victim.WaitLine(t, "disk full", 5*time.Second)
	if free := metric(t, victim, "chronik_disk_free_bytes"); free != 0 {
		t.Errorf("%d bytes free on a full disk", free)
	}
	Eventually(t, 45*time.Second, "leaders where there is room", func() error { return c.leadsNothing(t, "rehearsal", victim) })
	load.AwaitMore(t, 300, 15*time.Second)
	victim.mended(t, ids[victim], "fill-disk")
	c.AwaitInSync(t, "rehearsal")
	victim.WaitLine(t, "disk space available again", 5*time.Second)

	boundsOfFaults(t, c.Nodes[0])

	victim = c.Leader(t, "rehearsal", 0)
	if out, err := victim.tryFault(t, "add", "fail-fsync", "--for", "1m"); err != nil && !strings.Contains(out, "EOF") {
		t.Fatal(err) // the node may end before it has answered
	}
	if code := victim.WaitExit(t, 10*time.Second); code != 1 || !strings.Contains(strings.Join(victim.Tail(5), "\n"), "FATAL") {
		t.Errorf("a failed fsync ended the node with %d:\n%s", code, strings.Join(victim.Tail(5), "\n"))
	}
	load.AwaitEach(t, 6, 10*time.Second)
	victim.Restart(t)
	c.AwaitInSync(t, "rehearsal")
	load.Verify(t)
	c.StopAll(t)
	for p := range 6 {
		c.SameOnDisk(t, fmt.Sprintf("rehearsal-%d", p))
	}
}

// mended ends a node's newest fault before its time.
func (n *Node) mended(t *testing.T, id int, kind string) {
	t.Helper()
	n.fault(t, "clear")
	n.WaitLine(t, fmt.Sprintf(`fault ended.*fault=%d .*status=removed`, id), 10*time.Second)
	n.inForce(t, kind, 0)
}

// begin2 begins one more fault of a kind that is in force already.
func begin2(t *testing.T, n *Node, ids map[*Node]int, kind, lasts string, args ...string) (end func()) {
	t.Helper()
	n.fault(t, append([]string{"add", kind, "--for", lasts}, args...)...)
	ids[n]++
	id := ids[n]
	n.inForce(t, kind, 2)
	return func() { n.WaitLine(t, fmt.Sprintf(`fault ended.*fault=%d `, id), 30*time.Second) }
}

// silences is how often two nodes gave each other up.
func silences(a, b *Node) (n int) {
	for _, pair := range [][2]*Node{{a, b}, {b, a}} {
		for _, l := range pair[0].Lines() {
			if strings.Contains(l, "peer timed out") && strings.Contains(l, fmt.Sprintf("peer=%d ", pair[1].ID)) {
				n++
			}
		}
	}
	return n
}

// roundTrip is the least time that one acknowledgement of all took of a few.
func roundTrip(t *testing.T, c *Cluster, partition int32) time.Duration {
	t.Helper()
	cl := client(t, c.Addrs(), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer cl.Close()
	best := time.Hour
	for range 5 {
		from := time.Now()
		if err := cl.ProduceSync(within(t), &kgo.Record{Topic: "many", Partition: partition, Value: []byte("x")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		best = min(best, time.Since(from))
	}
	return best
}

// post sends a node a request to add a fault.
func (n *Node) post(t testing.TB, kind, body string) (code int, answer string) {
	t.Helper()
	r, err := web.Post("http://"+n.metricsAddr()+"/faults", kind, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	b, _ := io.ReadAll(r.Body)
	return r.StatusCode, string(b)
}

// boundsOfFaults: what cannot be meant is refused and says why; there are only so many; they can be listed and removed.
func boundsOfFaults(t *testing.T, n *Node) {
	t.Helper()
	for body, want := range map[string]string{
		`{`:                                  "400 ",
		`{"kind":"fill-disk","for":"9999h"}`: "400 time limit",
		`{"kind":"fill-disk"}`:               "400 time limit",
		strings.Repeat(" ", 1<<20):           "413 ",
		`{"kind":"drop-link","node":7,"for":"1s"}`:                     "404 node 7 does not exist; peers:",
		fmt.Sprintf(`{"kind":"drop-link","node":%d,"for":"1s"}`, n.ID): "404 is the local node",
		`{"kind":"pause-replica","partition":"many-20","for":"1s"}`:    "404 partition many-20 does not exist",
		`{"kind":"pause-replica","partition":"nix-0","for":"1s"}`:      "404 partition nix-0 does not exist",
	} {
		code, answer := n.post(t, "application/json", body)
		wantCode, wantText, _ := strings.Cut(want, " ")
		if fmt.Sprint(code) != wantCode || !strings.Contains(answer, wantText) {
			t.Errorf("%.100s: %d %s", body, code, answer)
		}
	}
	if code, _ := n.post(t, "text/plain", `{"kind":"fill-disk","for":"1s"}`); code != http.StatusUnsupportedMediaType {
		t.Errorf("a form was taken: %d", code)
	}
	fault := func(p int) (int, string) {
		return n.post(t, "application/json", fmt.Sprintf(`{"kind":"pause-replica","partition":"many-%d","for":"1h"}`, p))
	}
	for p := range 16 {
		if code, answer := fault(p); code != http.StatusCreated {
			t.Fatal(code, answer)
		}
	}
	if code, answer := fault(16); code != http.StatusConflict || !strings.Contains(answer, "too many active faults (limit 16)") {
		t.Errorf("the 17th: %d %s", code, answer)
	}
	var list struct {
		Node   int
		Faults []struct {
			ID        int
			Partition string
		}
	}
	if err := json.Unmarshal([]byte(n.fault(t, "list", "-o", "json")), &list); err != nil || list.Node != n.ID || len(list.Faults) != 16 || list.Faults[3].Partition != "many-3" {
		t.Fatalf("%+v %v", list, err)
	}
	n.fault(t, "clear", fmt.Sprint(list.Faults[3].ID))
	n.inForce(t, "pause-replica", 15)
	if code, answer := fault(4); code != http.StatusConflict || !strings.Contains(answer, "conflicts with active fault") {
		t.Errorf("the same again: %d %s", code, answer)
	}
	refused(t, []string{"fault", "clear", "9999", "--metrics-server", n.metricsAddr()}, "fault 9999 does not exist")
	n.fault(t, "clear")
	n.inForce(t, "pause-replica", 0)
}

// TestFaultInjectionOff checks that without the option no faults can be injected. With it, a standalone node
// also lists its faults, and can be stopped in spite of them.
func TestFaultInjectionOff(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	n := StartStandalone(t)
	if code, answer := n.post(t, "application/json", `{"kind":"fill-disk","for":"1s"}`); code != http.StatusForbidden || !strings.Contains(answer, "--enable-fault-injection") {
		t.Errorf("%d %s", code, answer)
	}
	refused(t, []string{"fault", "list", "--metrics-server", n.metricsAddr()}, "--enable-fault-injection")
	n.Kill()
	refused(t, []string{"fault", "list", "--metrics-server", n.metricsAddr()}, "cannot reach")
	n.Args = append(n.Args, "--enable-fault-injection")
	n.Restart(t)
	CreateTopic(t, []string{n.Addr}, "alone", 1, 1, nil)
	n.fault(t, "add", "pause-replica", "--partition", "alone-0", "--for", "1h")
	if code, answer := n.post(t, "application/json", `{"kind":"drop-link","node":2,"for":"1s"}`); code != http.StatusNotFound || !strings.Contains(answer, "has no peers") {
		t.Errorf("%d %s", code, answer)
	}
	n.Signal(syscall.SIGTERM)
	if code := n.WaitExit(t, 10*time.Second); code != 0 || !strings.Contains(strings.Join(n.Tail(3), "\n"), "stopped") {
		t.Errorf("it ended with %d:\n%s", code, strings.Join(n.Tail(3), "\n"))
	}
}
