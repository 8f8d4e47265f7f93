//go:build e2e

package bench

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/pprof/profile"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"chronik/actors/actortest/pki"
	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/config"
)

const (
	benchACLs     = 10_000
	benchPassword = "bench-secret"
	// benchStored is the topic that the consumers read again and again.
	benchStored = "bench-stored"
	// gateFiles is how the names of the source files with ACL checks begin.
	gateFiles = "actors/api/gate"
)

// TestBenchSecurity compares throughput with Apache Kafka's over SASL_SSL, for a user whom two of 10,000 ACLs allow
// to produce and consume. It also measures the CPU time of ACL checks, and plaintext allocations against the first
// release's. It writes its table in benchmarks.md. With -artifacts, the CPU profiles are kept.
func TestBenchSecurity(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	if _, err := os.Stat(filepath.Join(e2e.Root(), gateFiles+".go")); err != nil {
		t.Fatalf("update gateFiles, or ACL checks will seem free: %v", err)
	}
	s := startSecurityBench(newContest(t))
	ours, kafka := s.sides[0], s.sides[1]
	for _, b := range s.sides { // 16 MiB for each partition, so that both serve it from memory
		b.create(t, benchStored, 16, nil)
		s.run("produce", b.addr, nil, "--topic", benchStored, "--batch", "65536", "--rate", "2000",
			"--warm-up", "0s", "--duration", "2s")
	}

	// Kafka's virtual machine has to compile TLS and the authorizer too, so it is warmed through the same listener.
	kafka.create(t, "bench-warm-up", 16, nil)
	s.produce(kafka, "bench-warm-up", 16, 2*s.seconds)
	s.consume(kafka, 2*s.seconds)
	s.produce(kafka, "bench-warm-up", 1, 6*s.seconds)
	kafka.remove(t, "bench-warm-up")

	// Profiling slows the node down, so it has runs of its own. They also warm the node up.
	ours.create(t, "bench-profile", 16, nil)
	s.aclShare("produce, batches of 1 KB", func(seconds int) {
		s.produce(ours, "bench-profile", 1, seconds)
	})
	ours.remove(t, "bench-profile")
	s.consume(ours, 1) // segments are written past the page cache
	s.aclShare("consume", func(seconds int) { s.consume(ours, seconds) })

	for _, kb := range []int{1, 16} {
		a, b := s.alternate(s.sides, fmt.Sprint("bench-", kb), 16, func(b competitor, topic string) e2e.Figures {
			return s.produce(b, topic, kb, s.seconds)
		})
		s.both(fmt.Sprintf("produce, batches of %d KB", kb), a, b)
	}
	var a, b []e2e.Figures
	for range s.rounds {
		a, b = append(a, s.consume(ours, s.seconds)), append(b, s.consume(kafka, s.seconds))
	}
	s.both("consume", a, b)

	old := e2e.StandaloneIn(t, filepath.Join(t.TempDir(), "data"))
	old.Program = e2e.FirstRelease.Binary(t)
	old.Restart(t)
	before, now := allocationsPerBatch(t, old), allocationsPerBatch(t, e2e.StartStandalone(t))
	// Timers allocate too, so the counts are not whole numbers. Less than half an allocation more is none.
	s.add(benchLine{what: "allocations per plaintext batch", baselineName: "Chronik 0.1.0", oldRelease: true, max: 1 + 0.5/before},
		[]float64{now}, []float64{before})

	e := experiment{name: "security", lines: s.lines, method: "Both brokers use SASL_SSL with SCRAM-SHA-512 and " +
		"AES-128-GCM, 10,000 ACLs, and a user who is not a super user. Consumers read from the page cache. " +
		"The share of ACL checks comes from CPU profiles of separate runs."}
	e.report(t, s.samples, s.rounds == benchRounds && s.seconds == securitySeconds && !t.Failed())
}

// securityBench has a node and Apache Kafka with the same security settings. The competitors' own addresses are
// plaintext listeners, where the test is a super user and manages topics. Only SASL_SSL listeners are measured.
type securityBench struct {
	*contest
	sides       []competitor
	node        *e2e.Node
	secured     map[string]string // the SASL_SSL address of each competitor
	credentials []string          // flags of chronik-bench
}

func startSecurityBench(c *contest) *securityBench {
	t, ca, ports := c.t, pki.NewCA(c.t), e2e.FreePorts(c.t, 4)
	s := &securityBench{contest: c,
		secured: map[string]string{
			"chronik": fmt.Sprint("localhost:", ports[0]), "kafka": fmt.Sprint("localhost:", ports[1])},
		credentials: []string{"--tls-ca", pki.File(t, ca.CertificatePEM()), "--sasl-user", "bench",
			"--sasl-password-file", e2e.ConfigFile(t, benchPassword)}}
	shared := []string{"ssl.keystore.type=PEM", "ssl.keystore.location=" + pki.File(t, ca.Issue("node").PEM()),
		"sasl.enabled.mechanisms=SCRAM-SHA-512", "listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=" +
			"org.apache.kafka.common.security.scram.ScramLoginModule required;",
		"authorizer.class.name=" + config.StandardAuthorizer, "super.users=User:ANONYMOUS;User:profiler"}

	listeners := fmt.Sprintf("listeners=PLAINTEXT://localhost:%d,CONTROLLER://localhost:%d,SASL_SSL://%s",
		ports[2], ports[3], s.secured["kafka"])
	k := e2e.NewKafka(t, "1g", ports[2], ports[3], []string{"--standalone"}, append([]string{deletesSoon, listeners,
		"advertised." + listeners,
		"listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL",
		"ssl.cipher.suites=TLS_AES_128_GCM_SHA256", // Go's choice; Java would take the slower AES-256
	}, shared...)...)
	k.Launch(t)
	s.node = e2e.StartStandalone(t, "--config", e2e.ConfigFile(t,
		append(shared, noFetchCache, noDefragmentation, "listeners=PLAINTEXT://localhost:1,SASL_SSL://"+s.secured["chronik"])...))
	k.Await(t)
	s.sides = []competitor{ourSide(s.node), kafkaSide("kafka", k)}
	for _, b := range s.sides {
		s.grant(b)
		s.checkEnforced(b, ca)
	}
	return s
}

// grant creates the users and the ACLs. Those of other users have literal and prefixed names that sort on both
// sides of the measured topics, and a few cover them.
func (s *securityBench) grant(b competitor) {
	t := s.t
	cl := e2e.Client(t, []string{b.addr})
	defer cl.Close()
	var users []kadm.UpsertSCRAM
	for _, name := range []string{"bench", "profiler"} {
		users = append(users,
			kadm.UpsertSCRAM{User: name, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: benchPassword})
	}
	altered, err := kadm.NewClient(cl).AlterUserSCRAMs(e2e.Within(t), nil, users)
	if err = errors.Join(err, altered.Error()); err != nil {
		t.Fatalf("%s: creating users: %v", b.name, err)
	}
	acls := make([]kmsg.CreateACLsRequestCreation, benchACLs)
	for i := range acls {
		a := kmsg.CreateACLsRequestCreation{ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "bench-",
			ResourcePatternType: kmsg.ACLResourcePatternTypePrefixed, Principal: fmt.Sprint("User:app-", i%1000),
			Host: "*", Operation: []kmsg.ACLOperation{kmsg.ACLOperationRead, kmsg.ACLOperationWrite}[i%2],
			PermissionType: kmsg.ACLPermissionTypeAllow}
		switch {
		case i < 2:
			a.Principal = "User:bench"
		case i >= 10:
			a.ResourceName = fmt.Sprintf("%c-topic-%d", 'a'+i%26, i)
			if i%5 > 0 {
				a.ResourcePatternType = kmsg.ACLResourcePatternTypeLiteral
			}
		}
		acls[i] = a
	}
	for chunk := range slices.Chunk(acls, 1000) {
		resp, err := (&kmsg.CreateACLsRequest{Creations: chunk}).RequestWith(e2e.Within(t), cl)
		for i := 0; err == nil && i < len(resp.Results); i++ {
			err = kerr.ErrorForCode(resp.Results[i].ErrorCode)
		}
		if err != nil {
			t.Fatalf("%s: creating ACLs: %v", b.name, err)
		}
	}
	e2e.Eventually(t, time.Minute, "the ACLs of "+b.name, func() error {
		resp, err := (&kmsg.DescribeACLsRequest{ResourceType: kmsg.ACLResourceTypeAny,
			ResourcePatternType: kmsg.ACLResourcePatternTypeAny, Operation: kmsg.ACLOperationAny,
			PermissionType: kmsg.ACLPermissionTypeAny}).RequestWith(e2e.Within(t), cl)
		if err != nil {
			return err
		}
		count := 0
		for _, r := range resp.Resources {
			count += len(r.ACLs)
		}
		if count != benchACLs {
			return fmt.Errorf("there are %d", count)
		}
		return nil
	})
}

// checkEnforced fails the test unless the measured user is subject to the ACLs, and gets the same cipher everywhere.
func (s *securityBench) checkEnforced(b competitor, ca *pki.Identity) {
	secure := ca.Config(nil)
	secure.VerifyConnection = func(state tls.ConnectionState) error {
		if state.CipherSuite != tls.TLS_AES_128_GCM_SHA256 {
			return fmt.Errorf("unexpected cipher suite %s", tls.CipherSuiteName(state.CipherSuite))
		}
		return nil
	}
	cl := e2e.Client(s.t, []string{s.secured[b.name]}, kgo.DialTLSConfig(secure),
		kgo.SASL(scram.Auth{User: "bench", Pass: benchPassword}.AsSha512Mechanism()))
	defer cl.Close()
	req := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("forbidden")}}}
	resp, err := req.RequestWith(e2e.Within(s.t), cl)
	if err == nil {
		err = kerr.ErrorForCode(resp.Topics[0].ErrorCode)
	}
	if !errors.Is(err, kerr.TopicAuthorizationFailed) {
		s.t.Fatalf("%s: a topic without an ACL gives %v, want a denial", b.name, err)
	}
}

func (s *securityBench) produce(b competitor, topic string, kb, seconds int) e2e.Figures {
	return s.load("produce", b, seconds, "--topic", topic, "--batch", fmt.Sprint(kb<<10))
}

func (s *securityBench) consume(b competitor, seconds int) e2e.Figures {
	return s.load("consume", b, seconds, "--topic", benchStored, "--connections", "4")
}

func (s *securityBench) load(mode string, b competitor, seconds int, args ...string) e2e.Figures {
	return s.run(mode, s.secured[b.name], b.pids, slices.Concat(args, s.credentials,
		[]string{"--warm-up", "500ms", "--duration", fmt.Sprintf("%ds", seconds)})...)
}

// aclShare profiles the node under a load, and records the share of its CPU time that ACL checks took.
func (s *securityBench) aclShare(work string, load func(seconds int)) {
	seconds := s.seconds + 1
	var raw []byte
	var err error
	var wg sync.WaitGroup
	wg.Go(func() { raw, err = cpuProfile(s.node, seconds) })
	load(seconds)
	wg.Wait()
	if err != nil {
		s.t.Fatal(err)
	}
	mode, _, _ := strings.Cut(work, ",")
	if err := os.WriteFile(filepath.Join(s.t.ArtifactDir(), mode+".pprof"), raw, 0o644); err != nil {
		s.t.Fatal(err)
	}
	p, err := profile.ParseData(raw)
	if err != nil {
		s.t.Fatal(err)
	}
	all := countSamples(p, func(*profile.Function) bool { return true })
	if all == 0 {
		s.t.Fatalf("%s: the profile is empty", work)
	}
	checks := countSamples(p, func(f *profile.Function) bool {
		serve := strings.Contains(f.Name, ".(*Row).") // these call the handlers, too
		return (strings.Contains(f.Filename, gateFiles) && !serve) || strings.HasPrefix(f.Name, "chronik/protocol/acl.")
	})
	s.add(benchLine{what: fmt.Sprintf("%s, %% of CPU in ACL checks (%d of %d samples)", work, checks, all), max: 3},
		[]float64{100 * float64(checks) / float64(all)}, nil)
}

// countSamples counts the samples of a CPU profile that have a matching function on their stack, inlined or not.
func countSamples(p *profile.Profile, match func(*profile.Function) bool) (n int64) {
	for _, sample := range p.Sample {
		if slices.ContainsFunc(sample.Location, func(l *profile.Location) bool {
			return slices.ContainsFunc(l.Line, func(line profile.Line) bool { return match(line.Function) })
		}) {
			n += sample.Value[0]
		}
	}
	return n
}

func cpuProfile(n *e2e.Node, seconds int) ([]byte, error) {
	client := http.Client{Timeout: time.Duration(seconds)*time.Second + e2e.Web.Timeout}
	resp, err := client.Get(fmt.Sprintf("http://profiler:%s@%s/debug/pprof/profile?seconds=%d",
		benchPassword, n.MetricsAddr(), seconds))
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("CPU profile: %s: %s", resp.Status, body)
	}
	return body, err
}

// allocationsPerBatch sends batches one at a time, so that the count does not depend on how many share a sync.
func allocationsPerBatch(t *testing.T, n *e2e.Node) float64 {
	const batches, counter = 3000, "go_memstats_mallocs_total"
	e2e.CreateTopic(t, []string{n.Addr}, "cost", 1, 1, nil)
	cl := e2e.Client(t, []string{n.Addr}, kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer cl.Close()
	produce := func(count int) {
		for range count {
			if err := e2e.Put(t, cl, "cost", 1024); err != nil {
				t.Fatal(err)
			}
		}
	}
	e2e.Metric(t, n, counter)
	produce(200) // fills pools and caches
	first, before := e2e.Metric(t, n, counter), e2e.Metric(t, n, counter)
	scrape := before - first // reading the counter allocates, too
	produce(batches)
	return float64(e2e.Metric(t, n, counter)-before-scrape) / batches
}
