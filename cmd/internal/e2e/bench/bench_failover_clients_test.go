//go:build e2e

package bench

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

const (
	libraryJava       = "Java"
	libraryLibrdkafka = "librdkafka"
	libraryFranz      = "franz-go"

	roleProducer = "producer"
	roleConsumer = "consumer"

	faultFrozen = "frozen"
	faultKilled = "killed"

	// fedTopic is read by the consumers. Only the feeder writes to it, so a stalled producer stalls no consumer.
	fedTopic = "fed"
	feeder   = "feeder"

	// Progress.java and progress.py have the same two values.
	watchedPartitions = 3
	sendInterval      = 100 * time.Millisecond

	// A partition is stalled after stallAfter without progress. A fault is watched for at least minWatch.
	stallAfter = time.Second
	minWatch   = 3 * time.Second
)

// shortSettings and shortFranzOptions are those of production.md.
var (
	shortSettings = map[string][]string{
		libraryJava: {"request.timeout.ms=3000", "socket.connection.setup.timeout.ms=3000"},
		libraryLibrdkafka: {"socket.timeout.ms=3000", "socket.connection.setup.timeout.ms=3000",
			"topic.metadata.refresh.interval.ms=3000"},
	}
	shortFranzOptions = []kgo.Opt{kgo.RequestTimeoutOverhead(time.Second), kgo.ProduceRequestTimeout(2 * time.Second),
		kgo.DialTimeout(time.Second), kgo.FetchMaxWait(time.Second), kgo.MetadataMinAge(time.Second),
		kgo.MetadataMaxAge(3 * time.Second)}
)

// application is a client whose progress is watched.
type application struct {
	library, role string
	short         bool // whether it has short timeouts
}

func applications() (all []application) {
	for _, short := range []bool{false, true} {
		for _, library := range []string{libraryJava, libraryLibrdkafka, libraryFranz} {
			all = append(all, application{library, roleProducer, short}, application{library, roleConsumer, short})
		}
	}
	return all
}

func (a application) String() string {
	if a.short {
		return "tuned " + a.library + " " + a.role
	}
	return a.library + " " + a.role
}

func (a application) topic() string {
	if a.role == roleConsumer {
		return fedTopic
	}
	return benchTopic
}

func (a application) group() string { return strings.ReplaceAll(a.String(), " ", "-") }

func clientFailoverRow() experiment {
	turn := benchTurn{"clients", sideChronik, measureClientFailover}
	e := experiment{name: "client-failover", nodes: 3, ownKafka: true, turns: []benchTurn{turn, turn.on(sideKafka)},
		method: "Seconds of the longest gap between a partition's acknowledged or received records; \"stalled\" is over 75 s. " +
			"All clients run together, at 10 records a second in each of 3 partitions. Consumers read from a feeder, " +
			"which sends to all nodes and so needs no timeout. The failing node leads a partition of each client, " +
			"coordinates all groups, and may lead the metadata."}
	add := func(fault, client string) {
		l := turn.line(fault + ", " + client).againstKafka()
		l.what = l.ours.figure
		e.lines = append(e.lines, l)
	}
	add(faultFrozen, feeder)
	for _, a := range applications() {
		add(faultFrozen, a.String())
	}
	for _, a := range applications() {
		if !a.short { // a kill closes the connections, so no timeout expires
			add(faultKilled, a.String())
		}
	}
	return e
}

func measureClientFailover(r *turnRun) {
	// With one partition of offsets, one node coordinates all groups.
	members := r.startMembers("offsets.topic.num.partitions=1", "offsets.topic.replication.factor=3")
	w := &watchedClients{turnRun: r, members: members}
	for _, m := range members {
		w.addrs = append(w.addrs, m.addr)
	}
	r.broker.create(r.t, benchTopic, watchedPartitions, nil)
	r.broker.create(r.t, fedTopic, watchedPartitions, nil)
	w.startFeeder()
	for _, a := range applications() {
		w.start(a)
	}
	w.fail(faultFrozen, syscall.SIGSTOP).Signal(syscall.SIGCONT)
	w.fail(faultKilled, syscall.SIGKILL)
}

// watchedClients are the clients of a turn.
type watchedClients struct {
	*turnRun
	members []member
	addrs   []string
	clients []*progress
}

func (w *watchedClients) start(a application) {
	if a.library == libraryFranz {
		w.startFranz(a)
		return
	}
	args := []string{a.role, a.topic(), "bootstrap.servers=" + strings.Join(w.addrs, ",")}
	if a.role == roleConsumer {
		args = append(args, "group.id="+a.group())
	}
	if a.short {
		args = append(args, shortSettings[a.library]...)
	}
	if a == (application{libraryLibrdkafka, roleProducer, true}) {
		args = append(args, "enable.idempotence=true") // the default of the other two libraries
	}
	p := &progress{name: a.String()}
	if a.library == libraryJava {
		p.process = e2e.StartProgram(w.t, "Progress", args...)
	} else {
		script := filepath.Join(e2e.Root(), "testdata", "clients", "progress.py")
		p.process = e2e.Start(w.t, p.name, w.t.TempDir(), nil, "python3", append([]string{"-u", script}, args...)...)
	}
	w.clients = append(w.clients, p)
}

// startFranz does not use e2e.Client, which retries sooner than the library's defaults.
func (w *watchedClients) startFranz(a application) {
	ctx := w.t.Context()
	options := []kgo.Opt{kgo.SeedBrokers(w.addrs...), kgo.WithContext(ctx), kgo.RecordPartitioner(kgo.ManualPartitioner())}
	if a.role == roleConsumer {
		options = append(options, kgo.ConsumeTopics(a.topic()), kgo.ConsumerGroup(a.group()))
	}
	if a.short {
		options = append(options, shortFranzOptions...)
	}
	cl, err := kgo.NewClient(options...)
	if err != nil {
		w.t.Fatal(err)
	}
	p := &progress{name: a.String()}
	w.clients = append(w.clients, p)
	report := func(record *kgo.Record, err error) { p.note(record.Partition, time.Now(), err) }
	var running sync.WaitGroup
	w.t.Cleanup(running.Wait)
	running.Go(func() {
		defer cl.Close()
		for ctx.Err() == nil {
			if a.role == roleConsumer {
				cl.PollFetches(ctx).EachRecord(func(record *kgo.Record) { report(record, nil) })
				continue
			}
			for partition := range int32(watchedPartitions) {
				cl.Produce(ctx, &kgo.Record{Topic: a.topic(), Partition: partition, Value: []byte("x")}, report)
			}
			<-time.After(sendInterval)
		}
	})
}

// startFeeder sends each partition's records to all nodes, of which only the leader accepts them. It needs neither
// metadata nor a timeout, so its gap is the cluster's own.
func (w *watchedClients) startFeeder() {
	ctx := w.t.Context()
	p := &progress{name: feeder}
	w.clients = append(w.clients, p)
	var running sync.WaitGroup
	w.t.Cleanup(running.Wait)
	for _, addr := range w.addrs {
		for partition := range int32(watchedPartitions) {
			// Later versions need the topic's id.
			versions := kversion.Stable()
			versions.SetMaxKeyVersion(kmsg.Produce.Int16(), 12)
			cl := e2e.Client(w.t, []string{addr}, kgo.MaxVersions(versions), kgo.WithContext(ctx))
			running.Go(func() {
				defer cl.Close()
				for ; ctx.Err() == nil; <-time.After(sendInterval) {
					if feed(ctx, cl.SeedBrokers()[0], partition) {
						p.note(partition, time.Now(), nil)
					}
				}
			})
		}
	}
}

// feed reports whether a node has acknowledged a record.
func feed(ctx context.Context, node *kgo.Broker, partition int32) bool {
	b := batch.NewBuilder(batch.Params{})
	b.Add(kafka.Timestamp(time.Now().UnixMilli()), nil, []byte("x"))
	req := &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 30_000, Topics: []kmsg.ProduceRequestTopic{{Topic: fedTopic,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: b.Build()}}}}}
	resp, err := req.RequestWith(ctx, node)
	return err == nil && resp.Topics[0].Partitions[0].ErrorCode == 0
}

// fail signals the groups' coordinator, records the longest gap of each client, and returns that node.
func (w *watchedClients) fail(fault string, signal syscall.Signal) (victim member) {
	e2e.Eventually(w.t, 2*time.Minute, "steady clients and replicas in sync", func() (err error) {
		if err = w.steady(); err != nil {
			return err
		}
		if _, err = settledLeader(w.t, w.members); err != nil {
			return err
		}
		victim, err = w.coordinator()
		return err
	})
	began := time.Now()
	victim.Signal(signal)
	limit := time.After(minWatch + time.Duration(w.seconds(72))*time.Second)
	// Records that were under way at the fault must not pass for a recovery.
	<-time.After(minWatch)
	for expired := false; !expired && w.steady() != nil; {
		select {
		case <-limit:
			expired = true
		case <-time.After(sendInterval):
		}
	}
	ended := time.Now()
	for _, p := range w.clients {
		w.record(fault+", "+p.name, p.longestGap(w.t, began, ended))
	}
	return victim
}

// steady returns an error if a client has stalled lately.
func (w *watchedClients) steady() error {
	now := time.Now()
	for _, p := range w.clients {
		if p.longestGap(w.t, now.Add(-stallAfter), now) > stallAfter.Seconds() {
			return fmt.Errorf("the %s has stalled", p.name)
		}
	}
	return nil
}

// coordinator returns the node that coordinates the groups, if it also leads a partition of both topics.
func (w *watchedClients) coordinator() (member, error) {
	cl := e2e.Client(w.t, w.addrs)
	defer cl.Close()
	ctx, cancel := context.WithTimeout(w.t.Context(), 5*time.Second)
	defer cancel()
	admin := kadm.NewClient(cl)
	found := admin.FindGroupCoordinators(ctx, "any")["any"]
	metadata, err := admin.Metadata(ctx, benchTopic, fedTopic)
	if err = errors.Join(found.Err, err); err != nil {
		return member{}, err
	}
	for _, topic := range []string{benchTopic, fedTopic} {
		partitions := metadata.Topics[topic].Partitions.Sorted()
		if !slices.ContainsFunc(partitions, func(p kadm.PartitionDetail) bool { return p.Leader == found.NodeID }) {
			return member{}, fmt.Errorf("the coordinator %d leads no partition of %s", found.NodeID, topic)
		}
	}
	return w.members[found.NodeID-1], nil
}

// progress has the times at which a client's records were acknowledged or received.
type progress struct {
	name string
	// process is nil for franz-go. It prints "progress PARTITION UNIX-MILLISECONDS" or "failed ERROR" for each record.
	process *e2e.Process
	parsed  int // lines of process

	mu    sync.Mutex
	times [watchedPartitions][]time.Time
	err   error // the first one that the application saw
}

func (p *progress) note(partition int32, at time.Time, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err == nil {
		p.times[partition] = append(p.times[partition], at)
	} else if p.err == nil {
		p.err = err
	}
}

func (p *progress) parseOutput() {
	for _, line := range p.process.Lines()[p.parsed:] {
		p.parsed++
		var partition int32
		var millis int64
		if _, err := fmt.Sscanf(line, "progress %d %d", &partition, &millis); err == nil {
			p.note(partition, time.UnixMilli(millis), nil)
		} else if strings.HasPrefix(line, "failed") {
			p.note(0, time.Time{}, errors.New(line))
		}
	}
	select {
	case <-p.process.Done:
		p.note(0, time.Time{}, errors.New("the process has ended"))
	default:
	}
}

// longestGap returns the seconds of the longest gap in any partition that ended after from. It returns stalled if a
// partition is stalled at now. The test fails if the application saw an error.
func (p *progress) longestGap(t *testing.T, from, now time.Time) float64 {
	if p.process != nil {
		p.parseOutput()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err != nil {
		t.Fatalf("%s: %v", p.name, p.err)
	}
	var longest time.Duration
	for _, times := range p.times {
		if len(times) == 0 || now.Sub(times[len(times)-1]) > stallAfter {
			return stalled
		}
		for i := len(times) - 1; i > 0 && times[i].After(from); i-- {
			longest = max(longest, times[i].Sub(times[i-1]))
		}
	}
	return longest.Seconds()
}

func TestLongestGap(t *testing.T) {
	suite.Require(t, suite.Quick)
	t.Parallel()
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	var p progress
	for partition, seconds := range [][]int64{{0, 9, 10, 13, 14, 15}, {9, 14, 15}, {9, 10, 11, 12, 13, 14, 15, 16, 17}} {
		for _, second := range seconds {
			p.note(int32(partition), at(second), nil)
		}
	}
	if got := p.longestGap(t, at(10), at(15)); got != 5 {
		t.Errorf("the gap is %v; want that of partition 1, from 9 to 14", got)
	}
	if got := p.longestGap(t, at(10), at(17)); got != stalled {
		t.Errorf("the gap is %v, although two partitions have not recovered", got)
	}
}

func TestBenchStalled(t *testing.T) {
	suite.Require(t, suite.Quick)
	t.Parallel()
	l := benchTurn{name: "a"}.line("s").againstKafka()
	all := samples{l.ours: {3, stalled, 4}, l.baseline: {stalled, stalled, 9}}
	want := "| a, s | 4.00 (3.00-stalled) | Kafka: stalled (9.00-stalled) |  |  |  |\n"
	if got := verdictLines(experiment{lines: []benchLine{l}}.results(all)); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

// TestShortSettingsInManual checks that the manual recommends the settings that are measured.
func TestShortSettingsInManual(t *testing.T) {
	suite.Require(t, suite.Quick)
	t.Parallel()
	page := e2e.ReadText(t, e2e.ManualPage("guides/production.md"))
	for library, settings := range shortSettings {
		if line := "| " + library + " | `" + strings.Join(settings, "`, `") + "`"; !strings.Contains(page, line) {
			t.Errorf("production.md lacks %s", line)
		}
	}
}
