//go:build e2e

package replication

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
	"chronik/cmd/internal/e2e"
)

// runFault runs `chronik-server fault …` against a node; it must succeed.
func runFault(t testing.TB, n *e2e.Node, args ...string) string {
	t.Helper()
	out, err := tryFault(t, n, args...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func tryFault(t testing.TB, n *e2e.Node, args ...string) (out string, err error) {
	t.Helper()
	line := append(append([]string{"fault"}, args...), "--metrics-server", n.MetricsAddr())
	out, err = e2e.Run(t, 30*time.Second, "", e2e.Binary(t), line...)
	t.Logf("node %d: %s\n%s", n.ID, strings.Join(line, " "), out)
	return out, err
}

// inForce expects a number of faults of a kind in a node's metrics.
func inForce(t testing.TB, n *e2e.Node, kind string, want int64) {
	t.Helper()
	if got := e2e.Metric(t, n, fmt.Sprintf(`chronik_faults_active\{kind=%q\}`, kind)); got != want {
		t.Fatalf("node %d: %d faults of kind %s in force, not %d", n.ID, got, kind, want)
	}
}

// rehearsed waits for the end of a fault.
func rehearsed(t testing.TB, n *e2e.Node, id int, kind string) {
	t.Helper()
	n.WaitLine(t, fmt.Sprintf(`fault ended.*fault=%d .*status=expired`, id), 30*time.Second)
	inForce(t, n, kind, 0)
}

// TestFaultInjection injects every kind of fault into a cluster under load. Each must do what it says for the
// given time, and appear in the log and the metrics. Nothing acknowledged may be lost.
func TestFaultInjection(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c := e2e.StartCluster(t, 3, "--enable-fault-injection")
	e2e.CreateTopic(t, c.Addrs(), "rehearsal", 6, 3, nil)
	e2e.CreateTopic(t, c.Addrs(), "many", 20, 3, nil)
	c.AwaitInSync(t, "rehearsal")
	c.AwaitInSync(t, "many")
	c.Nodes[0].WaitLine(t, "ANYONE WHO CAN REACH THE METRICS PORT CAN MAKE THIS NODE FAIL", time.Second)
	// A replica that is paused answers nothing, not even that another leads now: its clients go on once their own time is up.
	load := e2e.StartLoad(t, c.Addrs(), "rehearsal", 2, 200, kgo.ProduceRequestTimeout(time.Second), kgo.RequestTimeoutOverhead(time.Second))
	load.Observe(t, 6)
	load.AwaitMore(t, 200, 20*time.Second)
	ids := map[*e2e.Node]int{}
	begin := func(n *e2e.Node, kind, lasts string, args ...string) (end func()) {
		t.Helper()
		runFault(t, n, append([]string{"add", kind, "--for", lasts}, args...)...)
		ids[n]++
		n.WaitLine(t, fmt.Sprintf(`fault started.*fault=%d .*%s`, ids[n], kind), time.Second)
		inForce(t, n, kind, 1)
		id := ids[n]
		return func() {
			t.Helper()
			rehearsed(t, n, id, kind)
			c.AwaitInSync(t, "rehearsal")
		}
	}

	victim := c.Leader(t, "rehearsal", 0)
	end := begin(victim, "pause-replica", "12s", "--partition", "rehearsal-0")
	e2e.Eventually(t, 5*time.Second, "another leader", func() error {
		leaders, _, _, err := leadersOf(t, c, "rehearsal")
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
		e2e.Eventually(t, 3*time.Second, "a link that is down", func() error {
			if silences(n, other) == before {
				return fmt.Errorf("nodes %d and %d still talk", n.ID, other.ID)
			}
			return nil
		})
		load.AwaitMore(t, 200, 20*time.Second)
		end()
	}

	victim = c.Leader(t, "many", 0)
	var others []*e2e.Node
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
	e2e.Eventually(t, 45*time.Second, "leaders elsewhere", func() error { return leadsNothing(t, c, "rehearsal", victim) })
	t.Logf("500 records in %v beside a slow disk", load.AwaitMore(t, 500, 15*time.Second))
	mended(t, victim, ids[victim], "slow-fsync")
	c.AwaitInSync(t, "rehearsal")

	victim = c.Leader(t, "rehearsal", 2)
	begin(victim, "fill-disk", "60s")
	victim.WaitLine(t, "disk full", 5*time.Second)
	if free := e2e.Metric(t, victim, "chronik_disk_free_bytes"); free != 0 {
		t.Errorf("%d bytes free on a full disk", free)
	}
	e2e.Eventually(t, 45*time.Second, "leaders where there is room", func() error { return leadsNothing(t, c, "rehearsal", victim) })
	load.AwaitMore(t, 300, 15*time.Second)
	mended(t, victim, ids[victim], "fill-disk")
	c.AwaitInSync(t, "rehearsal")
	victim.WaitLine(t, "disk space available again", 5*time.Second)

	boundsOfFaults(t, c.Nodes[0])

	victim = c.Leader(t, "rehearsal", 0)
	if out, err := tryFault(t, victim, "add", "fail-fsync", "--for", "1m"); err != nil && !strings.Contains(out, "EOF") {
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
func mended(t *testing.T, n *e2e.Node, id int, kind string) {
	t.Helper()
	runFault(t, n, "clear")
	n.WaitLine(t, fmt.Sprintf(`fault ended.*fault=%d .*status=removed`, id), 10*time.Second)
	inForce(t, n, kind, 0)
}

// begin2 begins one more fault of a kind that is in force already.
func begin2(t *testing.T, n *e2e.Node, ids map[*e2e.Node]int, kind, lasts string, args ...string) (end func()) {
	t.Helper()
	runFault(t, n, append([]string{"add", kind, "--for", lasts}, args...)...)
	ids[n]++
	id := ids[n]
	inForce(t, n, kind, 2)
	return func() { n.WaitLine(t, fmt.Sprintf(`fault ended.*fault=%d `, id), 30*time.Second) }
}

// silences is how often two nodes gave each other up.
func silences(a, b *e2e.Node) (n int) {
	for _, pair := range [][2]*e2e.Node{{a, b}, {b, a}} {
		for _, l := range pair[0].Lines() {
			if strings.Contains(l, "peer timed out") && strings.Contains(l, fmt.Sprintf("peer=%d ", pair[1].ID)) {
				n++
			}
		}
	}
	return n
}

// roundTrip is the least time that one acknowledgement of all took of a few.
func roundTrip(t *testing.T, c *e2e.Cluster, partition int32) time.Duration {
	t.Helper()
	cl := e2e.Client(t, c.Addrs(), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer cl.Close()
	best := time.Hour
	for range 5 {
		from := time.Now()
		if err := cl.ProduceSync(e2e.Within(t), &kgo.Record{Topic: "many", Partition: partition, Value: []byte("x")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		best = min(best, time.Since(from))
	}
	return best
}

// post sends a node a request to add a fault.
func post(t testing.TB, n *e2e.Node, kind, body string) (code int, answer string) {
	t.Helper()
	r, err := e2e.Web.Post("http://"+n.MetricsAddr()+"/faults", kind, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	b, _ := io.ReadAll(r.Body)
	return r.StatusCode, string(b)
}

// boundsOfFaults: what cannot be meant is refused and says why; there are only so many; they can be listed and removed.
func boundsOfFaults(t *testing.T, n *e2e.Node) {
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
		code, answer := post(t, n, "application/json", body)
		wantCode, wantText, _ := strings.Cut(want, " ")
		if fmt.Sprint(code) != wantCode || !strings.Contains(answer, wantText) {
			t.Errorf("%.100s: %d %s", body, code, answer)
		}
	}
	if code, _ := post(t, n, "text/plain", `{"kind":"fill-disk","for":"1s"}`); code != http.StatusUnsupportedMediaType {
		t.Errorf("a form was taken: %d", code)
	}
	fault := func(p int) (int, string) {
		return post(t, n, "application/json", fmt.Sprintf(`{"kind":"pause-replica","partition":"many-%d","for":"1h"}`, p))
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
	if err := json.Unmarshal([]byte(runFault(t, n, "list", "-o", "json")), &list); err != nil || list.Node != n.ID || len(list.Faults) != 16 || list.Faults[3].Partition != "many-3" {
		t.Fatalf("%+v %v", list, err)
	}
	runFault(t, n, "clear", fmt.Sprint(list.Faults[3].ID))
	inForce(t, n, "pause-replica", 15)
	if code, answer := fault(4); code != http.StatusConflict || !strings.Contains(answer, "conflicts with active fault") {
		t.Errorf("the same again: %d %s", code, answer)
	}
	e2e.Refused(t, []string{"fault", "clear", "9999", "--metrics-server", n.MetricsAddr()}, "fault 9999 does not exist")
	runFault(t, n, "clear")
	inForce(t, n, "pause-replica", 0)
}

// TestFaultInjectionOff checks that without the option no faults can be injected. With it, a standalone node
// also lists its faults, and can be stopped in spite of them.
func TestFaultInjectionOff(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	n := e2e.StartStandalone(t)
	if code, answer := post(t, n, "application/json", `{"kind":"fill-disk","for":"1s"}`); code != http.StatusForbidden || !strings.Contains(answer, "--enable-fault-injection") {
		t.Errorf("%d %s", code, answer)
	}
	e2e.Refused(t, []string{"fault", "list", "--metrics-server", n.MetricsAddr()}, "--enable-fault-injection")
	n.Kill()
	e2e.Refused(t, []string{"fault", "list", "--metrics-server", n.MetricsAddr()}, "cannot reach")
	n.Args = append(n.Args, "--enable-fault-injection")
	n.Restart(t)
	e2e.CreateTopic(t, []string{n.Addr}, "alone", 1, 1, nil)
	runFault(t, n, "add", "pause-replica", "--partition", "alone-0", "--for", "1h")
	if code, answer := post(t, n, "application/json", `{"kind":"drop-link","node":2,"for":"1s"}`); code != http.StatusNotFound || !strings.Contains(answer, "has no peers") {
		t.Errorf("%d %s", code, answer)
	}
	n.Signal(syscall.SIGTERM)
	if code := n.WaitExit(t, 10*time.Second); code != 0 || !strings.Contains(strings.Join(n.Tail(3), "\n"), "stopped") {
		t.Errorf("it ended with %d:\n%s", code, strings.Join(n.Tail(3), "\n"))
	}
}
