//go:build e2e

package operator

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/internal/e2e"
)

// startInRacks starts nodes in the racks a, b and c, with the topic orders. Node 1 leads its one partition.
func startInRacks(t *testing.T) (*e2e.Cluster, e2e.CommandLine) {
	nodes := e2e.NewCluster(t, 3)
	for i, n := range nodes.Nodes {
		n.Args = slices.Concat([]string{"--rack", "abc"[i : i+1]}, n.Args)
	}
	nodes.StartAll(t, e2e.Binary(t))
	c := e2e.CommandLine{T: t, Addrs: nodes.Addrs()}
	c.Run("topic create orders --partitions 1 --replication-factor 3 --config preferred.leader.racks=a")
	nodes.AwaitInSyncEverywhere(t, "orders")
	return nodes, c
}

func TestTrafficBetweenRacks(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	nodes, c := startInRacks(t)
	const records, size = 20, 50_000
	produce := func() {
		cl := c.Client(kgo.DefaultProduceTopic("orders"))
		for range records {
			value := make([]byte, size)
			_, _ = rand.Read(value) // it never fails
			c.Must(cl.ProduceSync(t.Context(), &kgo.Record{Value: value}).FirstErr())
		}
	}
	consume := func(opts ...kgo.Opt) {
		cl := c.Client(append(opts, kgo.ConsumeTopics("orders"))...)
		defer cl.Close()
		for read := 0; read < records; {
			fetches := cl.PollFetches(e2e.Within(t))
			c.Must(fetches.Err())
			read += fetches.NumRecords()
		}
	}
	// expect compares the sum of all nodes with a multiple of what produce sends.
	expect := func(family, kind string, times float64) {
		t.Helper()
		series := fmt.Sprintf(`chronik_rack_%s_bytes_total{kind=%q,topic="orders"} `, family, kind)
		e2e.Eventually(t, time.Minute, series, func() error {
			sum := 0.0
			for _, n := range nodes.Nodes {
				page, err := n.Get("/metrics")
				c.Must(err)
				if _, rest, found := strings.Cut(page, series); found {
					value, _, _ := strings.Cut(rest, "\n")
					bytes, err := strconv.ParseFloat(value, 64)
					c.Must(err)
					sum += bytes
				}
			}
			if want := times * records * size; sum < want || sum > 1.06*want {
				return fmt.Errorf("%v bytes, want %v", sum, want)
			}
			return nil
		})
	}
	produce()
	consume()
	consume(kgo.Rack("a"))
	consume(kgo.Rack("b"))
	expect("crossed", "replication", 2)
	expect("unknown", "produce", 1)
	expect("unknown", "fetch", 1)
	expect("crossed", "fetch", 1)
	expect("crossed", "produce", 0)

	c.Run("cluster config set client.racks=127.0.0.0/8:b,::1/128:b")
	e2e.Eventually(t, time.Minute, "node 1 has the config", func() error {
		if out := c.Run("cluster config get client.racks --node 1"); !strings.Contains(out, "127.0.0.0/8:b") {
			return fmt.Errorf("it has: %s", out)
		}
		return nil
	})
	produce()
	expect("crossed", "produce", 1)
	expect("crossed", "replication", 4)

	load := e2e.StartDefaultLoad(t, c.Addrs, "orders", 1, 200)
	load.AwaitMore(t, 1, time.Minute)
	e2e.Eventually(t, time.Minute, "the load shows", func() error {
		r := e2e.Decoded[admin.Traffic](c, "cluster traffic --interval 1s")
		replicated := slices.ContainsFunc(r.Topics, func(x admin.TrafficRow) bool { return x.Topic == "orders" && x.Kind == "replication" })
		if !replicated || len(r.Racks) != 3 || r.Total.Dollars <= 0 {
			return fmt.Errorf("got %+v", r)
		}
		return nil
	})
	load.Stop()
	c.Fails(2, "invalid price", "cluster traffic --price cheap")

	nodes.Nodes[2].Kill()
	partial := c.Try("", "cluster traffic --interval 1s")
	if partial.Code != 1 || !strings.Contains(partial.Stdout, "Partial result, without node 3") || !strings.Contains(partial.Stdout, "computed") {
		t.Errorf("without a node: %+v", partial)
	}
}

func TestConsoleTraffic(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	b, plain := openBrowser(t), e2e.StartStandalone(t)
	b.do(chromedp.Navigate("http://" + plain.MetricsAddr() + "/#/traffic"))
	b.sees("No node has a rack")
	e2e.CommandLine{T: t, Addrs: []string{plain.Addr}}.Prints("No node has a rack, so no traffic is counted. Start each node with --rack ZONE.\n",
		"cluster traffic")

	nodes, c := startInRacks(t)
	load := e2e.StartDefaultLoad(t, c.Addrs, "orders", 1, 200)
	b.do(chromedp.Navigate("http://" + nodes.Nodes[0].MetricsAddr() + "/#/traffic"))
	b.sees("Between racks a, b, c", "orders", "object.store.replication=one", "at $0.02 per GB")
	b.fits("traffic")
	load.Stop()
	b.open("#/traffic?price=0.5")
	b.sees("at $0.5 per GB")
	nodes.Nodes[2].Kill()
	b.sees("Partial result, without node 3")
	b.open("#/traffic?price=-1")
	b.sees("invalid price")
}
