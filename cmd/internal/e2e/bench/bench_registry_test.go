//go:build e2e

package bench

import (
	"cmp"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

const (
	registrySchemas, registrySubjects = 100_000, 20_000
	registryConnections               = 16
	registryRounds                    = 3
)

// TestBenchRegistry measures the memory, look-ups and failover of a large schema registry. It writes its table in
// benchmarks.md. With -artifacts, the leader's heap profile is kept.
func TestBenchRegistry(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	r := &registryRun{t: t, cluster: e2e.StartRegistryCluster(t), all: samples{},
		client: &http.Client{Timeout: time.Minute, Transport: &http.Transport{MaxIdleConnsPerHost: 64}}}
	defer r.client.CloseIdleConnections()
	for _, n := range r.cluster.Nodes {
		n.Damaged = true // verifying the directory is not what is measured
	}
	if err := r.send(r.cluster.Nodes[0], http.MethodPut, "/mode", `{"mode":"IMPORT"}`); err != nil {
		t.Fatal(err)
	}
	leader, others := r.cluster.RegistryLeader(t)
	r.add(benchLine{what: "Imported schemas a second"}, r.rate(registrySchemas, func(i int) error { return r.register(leader, i) }))
	if n := e2e.Metric(t, leader, "chronik_registry_schemas"); n != registrySchemas {
		t.Fatalf("the registry has %d schemas", n)
	}
	r.memory("Leader's memory at the end of the import, MB", leader)
	r.lookUps("Leader", leader)
	r.keepHeapProfile(leader)
	r.lookUps("Follower", others[0])
	e2e.Idle(t, 13*time.Second, 100, leader) // an idle node returns free memory after 11 s
	r.memory("Leader's memory at rest, with all ids cached, MB", leader)
	for round := range registryRounds {
		r.failover(registrySchemas + round)
	}
	e := experiment{name: "registry", lines: r.lines, method: fmt.Sprintf("Three nodes and Go's HTTP client share the "+
		"machine. 100,000 Avro schemas of about %d bytes in 20,000 subjects. Look-ups use %d connections to the HTTP port, "+
		"without TLS or a login. Memory is the resident size, less the fetch cache.",
		len(benchSchema(registrySchemas/2))/50*50, registryConnections)}
	e.report(t, r.all, !t.Failed())
}

type registryRun struct {
	t       *testing.T
	cluster *e2e.Cluster
	client  *http.Client
	lines   []benchLine
	all     samples
}

// add records a sample of a line.
func (r *registryRun) add(l benchLine, value float64) {
	r.t.Logf("%s: %.0f", l.what, value)
	l.ours = ownFigure("registry", l.what)
	if r.all[l.ours] == nil {
		r.lines = append(r.lines, l)
	}
	r.all[l.ours] = append(r.all[l.ours], value)
}

func (r *registryRun) memory(what string, n *e2e.Node) {
	r.add(benchLine{what: what, max: 200}, float64(e2e.RSS(r.t, n.Cmd.Process.Pid)-e2e.FetchCacheBytes(r.t, n))/1e6)
}

func (r *registryRun) keepHeapProfile(n *e2e.Node) {
	profile, err := n.Get("/debug/pprof/heap")
	if err = cmp.Or(err, os.WriteFile(filepath.Join(r.t.ArtifactDir(), "heap.pprof"), []byte(profile), 0o644)); err != nil {
		r.t.Fatal(err)
	}
}

func (r *registryRun) lookUps(role string, n *e2e.Node) {
	const requests = 15_000
	base := "http://" + n.MetricsAddr()
	byID := func(i int) error { return succeeded(r.client.Get(fmt.Sprint(base, "/registry/schemas/ids/", i+1))) }
	healthz := ownFigure(role, "healthz")
	line := func(what string, goal float64) benchLine {
		return benchLine{what: role + "'s look-ups a second, " + what, baseline: healthz, baselineName: "`/healthz`", min: goal}
	}
	r.add(line("each id for the first time", 0), r.rate(registrySchemas, byID))
	for range registryRounds {
		r.all[healthz] = append(r.all[healthz], r.rate(requests, func(int) error {
			return succeeded(r.client.Get(base + "/healthz"))
		}))
		r.add(line("then of 100 ids", 0.5), r.rate(requests, func(i int) error { return byID(i % 100) }))
		r.add(line("then of all ids at random", 0.5), r.rate(requests, func(int) error {
			return byID(rand.IntN(registrySchemas))
		}))
		r.memory(role+"'s memory during look-ups, MB", n)
	}
}

// failover times a registration, which no cache can answer.
func (r *registryRun) failover(schema int) {
	leader, others := r.cluster.RegistryLeader(r.t)
	began := time.Now()
	leader.Kill()
	if err := r.register(others[0], schema); err != nil {
		r.t.Fatal(err)
	}
	r.add(benchLine{what: "From `kill -9` of the leader until a schema is registered, ms", max: 2000},
		float64(time.Since(began).Milliseconds()))
	leader.Restart(r.t)
	e2e.Resting(r.t, r.cluster.Nodes...)
}

// rate makes some requests, and returns how many that were per second.
func (r *registryRun) rate(requests int, request func(i int) error) float64 {
	var next atomic.Int64
	var workers sync.WaitGroup
	errs, began := make([]error, registryConnections), time.Now()
	for w := range registryConnections {
		workers.Go(func() {
			for i := int(next.Add(1)); i <= requests && errs[w] == nil; i = int(next.Add(1)) {
				errs[w] = request(i - 1)
			}
		})
	}
	workers.Wait()
	if err := cmp.Or(errs...); err != nil {
		r.t.Fatal(err)
	}
	return float64(requests) / time.Since(began).Seconds()
}

func (r *registryRun) register(n *e2e.Node, i int) error {
	return r.send(n, http.MethodPost, fmt.Sprintf("/subjects/events-%d-value/versions", i%registrySubjects),
		fmt.Sprintf(`{"id":%d,"schema":%q}`, i+1, benchSchema(i)))
}

func (r *registryRun) send(n *e2e.Node, method, path, body string) error {
	request, err := http.NewRequest(method, "http://"+n.RegistryAddr()+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	return succeeded(r.client.Do(request))
}

func succeeded(response *http.Response, err error) error {
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		body, _ := io.ReadAll(response.Body)
		return fmt.Errorf("%s: %s: %s", response.Request.URL, response.Status, body)
	}
	_, err = io.Copy(io.Discard, response.Body)
	return err
}

var (
	fieldWords = strings.Fields("account amount billing carrier channel country created currency customer device discount " +
		"invoice merchant method payment price product quantity reason region session shipping source status total vendor")
	fieldTypes = []string{`["null","string"],"default":null`, `"long"`, `"string"`, `"double"`, `"boolean","default":false`,
		`{"type":"long","logicalType":"timestamp-millis"}`}
)

// benchSchema returns a record of 10 fields, with one more for each later version of its subject. The names vary,
// since the registry compresses schemas.
func benchSchema(i int) string {
	subject, version := i%registrySubjects, i/registrySubjects
	random := rand.New(rand.NewPCG(uint64(subject), 0))
	var fields []string
	for at, word := range random.Perm(len(fieldWords))[:10+version] {
		kind := fieldTypes[0]
		if at < 10 {
			kind = fieldTypes[random.IntN(len(fieldTypes))]
		}
		fields = append(fields, fmt.Sprintf(`{"name":"%s_%s","type":%s}`, fieldWords[word], fieldWords[random.IntN(len(fieldWords))], kind))
	}
	return fmt.Sprintf(`{"type":"record","name":"Event%d","namespace":"com.example.events","fields":[%s]}`,
		subject, strings.Join(fields, ","))
}
