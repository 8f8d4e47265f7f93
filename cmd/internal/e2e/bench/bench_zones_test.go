//go:build e2e

package bench

import (
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/cmd/internal/e2e"
	"chronik/protocol/config"
)

const (
	figureCrossings = "crossings per byte"
	figurePlainP50  = "plain topic's p50 ms"
	figurePlainP99  = "plain topic's p99 ms"
	figurePuts      = "PUTs per GB"
	figureGets      = "GETs and HEADs per GB"
	figureFallbacks = "fallbacks"

	// zonesRate is in batches of 16 KB a second. In the mode one, each node must store over 2 MiB/s.
	zonesRate   = 640
	zonesWarmUp = 6 * time.Second // includes the first trial of each connection
)

func zonesRow() experiment {
	none, one, all := zonesTurn("none"), zonesTurn("one"), zonesTurn("all")
	e := experiment{name: "zones", nodes: 3, turns: []benchTurn{none, one, all},
		method: "Three nodes in three racks get 10 MB/s in 16 KB batches on 12 partitions, in open loop. The store is " +
			"rclone, in memory and at idle priority, delayed by 200 ms for a PUT and 80 ms otherwise. Crossings (the kernel's byte counts " +
			"of the peer sockets), CPU and requests are measured for 8 s; in `all` for 50 s, which includes a trial for backlogs. " +
			"Then a plain topic gets 300 batches of 1 KB a second for 12 s. Memory is the largest node's."}
	compared := func(turn benchTurn, figure string) benchLine { return turn.line(figure).against("none", none) }
	crossings := func(turn benchTurn, goal float64) benchLine {
		l := compared(turn, figureCrossings).atMost(goal)
		l.absolute = true
		return l
	}
	e.lines = []benchLine{crossings(one, 1.05), compared(one, figureP50).atMost(1.1), compared(one, figureP99).atMost(1.5),
		compared(one, figurePlainP50).atMost(1.1), compared(one, figurePlainP99).atMost(1.5)}
	e.lines = append(e.lines, compared(one, figureCPU), compared(one, figureMemory), one.line(figurePuts), one.line(figureGets),
		one.line(figureFallbacks))
	e.lines = append(e.lines, crossings(all, 0.05), all.line(figureP50), all.line(figureP99).atMost(1000),
		compared(all, figurePlainP50), compared(all, figurePlainP99))
	e.lines = append(e.lines, all.line(figureCPU), all.line(figureMemory), all.line(figurePuts), all.line(figureGets))
	return e
}

// zones is a cluster in three racks whose topic benchTopic is under a steady load.
type zones struct {
	*turnRun
	cluster    *e2e.Cluster
	puts, gets atomic.Int64
}

func startZones(r *turnRun, mode string) *zones {
	store := e2e.StartS3Aside(r.t).Proxy(r.t)
	store.LikeCloud()
	z := &zones{turnRun: r, cluster: e2e.StartZones(r.t, store)}
	store.Observe.Store(new(func(request *http.Request) {
		switch request.Method {
		case http.MethodPut:
			z.puts.Add(1)
		case http.MethodGet, http.MethodHead:
			z.gets.Add(1)
		}
	}))
	r.use(z.cluster.Nodes...)
	r.warmUp()
	z.cluster.StopAll(r.t) // or the peak of memory would be that of the warm-up
	z.cluster.StartAll(r.t, "")
	r.use(z.cluster.Nodes...)
	r.create(benchTopic, 12, e2e.ReplicationMode(mode))
	return z
}

// underLoad calls measure after the warm-up of a load, which lasts for some more seconds.
func (z *zones) underLoad(seconds int, measure func()) (f e2e.Figures) {
	var load sync.WaitGroup
	defer load.Wait() // also if measure fails the test
	load.Go(func() {
		var err error
		f, err = z.tryLoad("produce", benchTopic, "--rate", fmt.Sprint(zonesRate), "--connections", "12",
			"--warm-up", zonesWarmUp.String(), "--duration", fmt.Sprintf("%ds", seconds))
		if err != nil {
			z.t.Error(err)
		}
	})
	<-time.After(zonesWarmUp)
	z.profile("", seconds, measure)
	load.Wait()
	return f
}

func zonesTurn(mode string) benchTurn {
	return benchTurn{mode, sideChronik, func(r *turnRun) {
		z := startZones(r, mode)
		r.create("plain", 3, nil)
		alone, beside := r.seconds(8), r.seconds(12)
		if mode == "all" {
			alone = r.seconds(int(config.BacklogTrialInterval / time.Second))
		}
		f := z.underLoad(alone+beside+1, func() {
			fallbacks := z.fallbacks()
			z.recordCosts(time.Duration(alone) * time.Second)
			plain := r.load("produce", "plain", "--batch", "1024", "--rate", "300", "--connections", "3",
				"--warm-up", "500ms", "--duration", fmt.Sprintf("%ds", beside))
			r.record(figurePlainP50, plain.P50)
			r.record(figurePlainP99, plain.P99)
			r.record(figureFallbacks, float64(z.fallbacks()-fallbacks))
		})
		r.record(figureP50, f.P50)
		r.record(figureP99, f.P99)
		var peak int64
		for _, n := range r.nodes {
			peak = max(peak, e2e.ProcField(r.t, n.Cmd.Process.Pid, "status", `VmHWM:\s+(\d+) kB`)<<10-e2e.FetchCacheBytes(r.t, n))
		}
		r.record(figureMemory, float64(peak)/1e6)
		fmt.Printf("%s: bytes sent directly: %v\n", r.name, e2e.Series(r.t, "chronik_transit_direct_bytes_total", r.nodes...))
	}}
}

func (z *zones) fallbacks() int64 {
	return e2e.SeriesTotal(z.t, "chronik_transit_fallbacks_total", z.nodes...)
}

// zonesSample has the counters of a cluster at one time.
type zonesSample struct {
	sockets              map[string]int64
	cpu                  time.Duration
	puts, gets, produced int64
}

func (z *zones) sample() zonesSample {
	// A record of chronik-bench has 1 KB. Its share of the batch's header counts as overhead.
	s := zonesSample{produced: z.records(benchTopic) << 10, sockets: z.peerSockets(), puts: z.puts.Load(), gets: z.gets.Load()}
	for _, pid := range z.broker.pids {
		used, err := cpuTime(pid)
		if err != nil {
			z.t.Fatal(err)
		}
		s.cpu += used
	}
	return s
}

func (z *zones) recordCosts(period time.Duration) {
	before := z.sample()
	<-time.After(period)
	after := z.sample()
	var crossed int64
	for socket, bytes := range after.sockets {
		crossed += bytes - before.sockets[socket]
	}
	for socket := range before.sockets {
		if _, open := after.sockets[socket]; !open {
			z.t.Fatalf("the peer connection %s has ended, so its bytes are unknown", socket)
		}
	}
	gb := float64(after.produced-before.produced) / 1e9
	z.record(figureCrossings, float64(crossed)/1e9/gb)
	z.record(figureCPU, (after.cpu-before.cpu).Seconds()/gb)
	z.record(figurePuts, float64(after.puts-before.puts)/gb)
	z.record(figureGets, float64(after.gets-before.gets)/gb)
}

// records returns the number of committed records of a topic.
func (z *zones) records(topic string) (count int64) {
	cl := e2e.Client(z.t, z.cluster.Addrs())
	defer cl.Close()
	ends, err := kadm.NewClient(cl).ListEndOffsets(e2e.Within(z.t), topic)
	if err == nil {
		err = ends.Error()
	}
	if err != nil {
		z.t.Fatal(err)
	}
	ends.Each(func(o kadm.ListedOffset) { count += o.Offset })
	return count
}

var socketBytes = regexp.MustCompile(`bytes_(?:acked|received):(\d+)`)

// peerSockets returns the payload that each peer connection has carried in both directions, as the kernel counts it.
func (z *zones) peerSockets() map[string]int64 {
	e2e.Needs(z.t, "ss")
	var accepted []string
	for _, port := range z.cluster.Peer {
		accepted = append(accepted, fmt.Sprintf("sport = :%d", port))
	}
	out := e2e.MustRun(z.t, "", "ss", "--tcp", "--info", "--numeric", "--no-header", "--oneline", "state", "established",
		"( "+strings.Join(accepted, " or ")+" )")
	sockets := map[string]int64{}
	for line := range strings.Lines(out) {
		for _, m := range socketBytes.FindAllStringSubmatch(line, -1) {
			bytes, _ := strconv.ParseInt(m[1], 10, 64)
			sockets[strings.Join(strings.Fields(line)[2:4], " ")] += bytes // the two addresses
		}
	}
	if len(sockets) < len(z.nodes) {
		z.t.Fatalf("ss does not show a connection for each pair of nodes:\n%s", out)
	}
	return sockets
}
