//go:build e2e

package durability

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/cmd/internal/history"
)

// nemesis is one kind of fault against one node of three: the other two go on. It says how to begin it; until it is healed
// tick is called every 200 ms when there is something to do.
type nemesis struct {
	name  string
	hears bool // a leader goes on to hear whether it leads: no excuse for old answers
	begin func(t testing.TB, w *world, victim int)
	tick  func(t testing.TB, w *world, victim, n int)
}

type world struct {
	*e2e.Net
	c *e2e.Cluster
}

func (w *world) addrs(of ...int) string {
	var a []string
	for _, i := range of {
		a = append(a, w.Hosts[i])
	}
	return "{ " + strings.Join(a, ", ") + " }"
}

// others are all nodes but one.
func (w *world) others(victim int) (o []int) {
	for i := range w.Hosts {
		if i != victim {
			o = append(o, i)
		}
	}
	return o
}

func rules(make func(w *world, victim int) e2e.Rules) func(testing.TB, *world, int) {
	return func(t testing.TB, w *world, victim int) { w.Set(t, victim, make(w, victim)) }
}

func from(who string) string { return "ip saddr " + who + " drop" }
func to(who string) string   { return "ip daddr " + who + " drop" }

var everything = e2e.Rules{In: []string{"drop"}, Out: []string{"drop"}}

var nemeses = []nemesis{
	{name: "a node is isolated", begin: rules(func(*world, int) e2e.Rules { return everything })},
	{name: "a node reaches clients, and no peer", begin: rules(func(w *world, v int) e2e.Rules {
		p := w.addrs(w.others(v)...)
		return e2e.Rules{In: []string{from(p)}, Out: []string{to(p)}}
	})},
	{name: "a node reaches peers, and no client", begin: rules(func(w *world, v int) e2e.Rules {
		p := w.addrs(w.others(v)...)
		return e2e.Rules{In: []string{"ip saddr != " + p + " drop"}, Out: []string{"ip daddr != " + p + " drop"}}
	})},
	{name: "a node hears nothing of its peers", begin: rules(func(w *world, v int) e2e.Rules { return e2e.Rules{In: []string{from(w.addrs(w.others(v)...))}} })},
	{name: "a node is not heard by its peers", begin: rules(func(w *world, v int) e2e.Rules { return e2e.Rules{Out: []string{to(w.addrs(w.others(v)...))}} })},
	{name: "two nodes reach each other only through a third", begin: rules(func(w *world, v int) e2e.Rules {
		p := w.addrs((v + 1) % len(w.Hosts))
		return e2e.Rules{In: []string{from(p)}, Out: []string{to(p)}}
	})},
	{name: "a tenth of a node's packets is lost", begin: rules(func(*world, int) e2e.Rules {
		l := []string{"numgen random mod 100 < 10 drop"}
		return e2e.Rules{In: l, Out: l}
	})},
	{name: "a node's connections to peers are reset", begin: rules(func(w *world, v int) e2e.Rules {
		p := w.addrs(w.others(v)...)
		return e2e.Rules{In: []string{"ip saddr " + p + " meta l4proto tcp reject with tcp reset"}, Out: []string{"ip daddr " + p + " meta l4proto tcp reject with tcp reset"}}
	})},
	{name: "a node's large packets vanish", begin: rules(func(*world, int) e2e.Rules { return e2e.Rules{Out: []string{"meta length > 1000 drop"}} })},
	{name: "a node sends 2 Mbit/s", begin: func(t testing.TB, w *world, v int) { w.Rate(t, v, "2mbit") }},
	{name: "a node comes and goes", tick: func(t testing.TB, w *world, v, n int) {
		if n%2 == 0 {
			w.Set(t, v, everything)
		} else {
			w.Set(t, v, e2e.Rules{})
		}
	}},
	{name: "a node is stopped for a while (SIGSTOP)", begin: func(_ testing.TB, w *world, v int) { w.c.Nodes[v].Signal(syscall.SIGSTOP) }},
	{name: "a node is killed while it is isolated", begin: func(t testing.TB, w *world, v int) {
		w.Set(t, v, everything)
		w.c.Nodes[v].Kill()
		w.c.Nodes[v].Launch(t)
	}},
	{name: "a node's wall clock jumps forth and back", hears: true, begin: func(t testing.TB, w *world, v int) {
		w.setClock(t, v, "3h")
		w.c.Nodes[v].WaitLine(t, "the wall clock is off by 3h", 10*time.Second)
	}, tick: func(t testing.TB, w *world, v, n int) {
		// An hour back records would be too far in its future (log.message.timestamp.after.max.ms), a day forth their producers forgotten.
		w.setClock(t, v, []string{"-45m", "20h", "-10s", "5m"}[n/3%4])
	}},
}

func clockFile(n *e2e.Node) string { return n.Dir + ".clock" }

// setClock sets what a node's wall clock is off by.
func (w *world) setClock(t testing.TB, node int, off string) {
	t.Helper()
	if err := os.WriteFile(clockFile(w.c.Nodes[node]), []byte(off), 0o644); err != nil {
		t.Fatal(err)
	}
}

// heal ends whatever there is.
func (w *world) heal(t testing.TB, victim int, n *nemesis) {
	t.Helper()
	w.Set(t, victim, e2e.Rules{})
	w.setClock(t, victim, "0s")
	if strings.Contains(n.name, "Mbit") {
		w.Rate(t, victim, "")
	}
	w.c.Nodes[victim].Signal(syscall.SIGCONT)
}

// TestNemesis injects faults of every kind into the network and the processes of a cluster under load. While
// one of three nodes has a fault, records must still be acknowledged; soon after it, every partition must
// acknowledge again. At the end the checker must find nothing. CHRONIK_COUNT is the number of runs (1 or 4),
// each with four kinds of faults.
func TestNemesis(t *testing.T) {
	suite.Require(t, suite.Extended)
	suite.Alone(t)
	runs := suite.Count(t, 1, 4)
	const each = 4 // faults in a run
	seed := suite.Seed(t)
	rng := rand.New(rand.NewPCG(seed, 5))
	program := withFailpoints(t) // for the clock
	var order []int
	for range runs {
		if len(order) < each { // all kinds in turn
			order = append(order, rng.Perm(len(nemeses))...)
		}
		var kinds []*nemesis
		for _, k := range order[:each] {
			kinds = append(kinds, &nemeses[k])
		}
		order = order[each:]
		nemesisRun(t, program, rng, kinds)
	}
}

// spread has every partition of a topic led by the replica that is preferred: whom clients do not reach, and peers do, goes on
// to lead, so that a node which led everything would leave nothing for the others to acknowledge.
func spread(t testing.TB, c *e2e.Cluster, topic string) {
	t.Helper()
	cl := e2e.Client(t, c.Addrs())
	defer cl.Close()
	e2e.Eventually(t, 20*time.Second, "preferred leaders of "+topic, func() error {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		leaders, _, preferred, err := c.Agreed(t, topic)
		if err != nil || maps.Equal(leaders, preferred) {
			return err
		}
		_, err = kadm.NewClient(cl).ElectLeaders(ctx, kadm.ElectPreferredReplica, nil)
		return fmt.Errorf("%v lead, %v should (%v)", leaders, preferred, err)
	})
}

func nemesisRun(t *testing.T, program string, rng *rand.Rand, kinds []*nemesis) {
	const partitions = 6
	t.Run("", func(t *testing.T) {
		net := e2e.NewNet(t, 3)
		w := &world{net, net.Cluster(t)}
		for _, n := range w.c.Nodes {
			n.Program, n.Env = program, []string{"CHRONIK_CLOCK=" + clockFile(n)}
			n.Launch(t)
		}
		for _, n := range w.c.Nodes {
			n.WaitLine(t, e2e.ReadyLine, 30*time.Second)
		}
		e2e.CreateTopic(t, w.c.Addrs(), "faults", partitions, 3, nil)
		load := e2e.StartLoad(t, w.c.Addrs(), "faults", 3, 200, kgo.ProduceRequestTimeout(2*time.Second), kgo.RequestTimeoutOverhead(2*time.Second))
		load.Observe(t, partitions)
		load.ComeAndGo(t)
		load.AwaitEach(t, partitions, 20*time.Second)
		for _, n := range kinds {
			spread(t, w.c, "faults")
			victim, lasts := rng.IntN(3), time.Duration(3+rng.IntN(5))*time.Second
			began, from := load.Count(), load.History.Now()
			if n.begin != nil {
				n.begin(t, w, victim)
			}
			tick := time.NewTicker(200 * time.Millisecond)
			for i := range int(lasts / (200 * time.Millisecond)) {
				if n.tick != nil {
					n.tick(t, w, victim, i)
				}
				<-tick.C
			}
			tick.Stop()
			during := load.Count() - began
			w.heal(t, victim, n)
			if !n.hears {
				load.History.Add(history.Op{Began: from, Type: history.Info, F: history.Nemesis, What: n.name})
			}
			healed := load.AwaitEach(t, partitions, 10*time.Second)
			e2e.Figure(t, "healed", healed.Seconds())
			t.Logf("%s (node %d, %v): %d acknowledgements meanwhile; every partition acknowledges %v after it", n.name, victim+1, lasts, during, healed.Round(time.Millisecond))
			if during < 100 && suite.Timed(t) {
				t.Errorf("%s: the other two nodes acknowledged only %d records", n.name, during)
			}
		}
		w.c.AwaitInSync(t, "faults")
		load.Verify(t)
		w.c.StopAll(t)
		for p := range partitions {
			w.c.SameOnDisk(t, fmt.Sprintf("faults-%d", p))
		}
	})
}
