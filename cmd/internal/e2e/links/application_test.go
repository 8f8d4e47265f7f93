//go:build e2e

package links

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/cmd/internal/history"
)

const (
	orders          = "orders"
	orderPartitions = 3
)

// instance is one run of an application. It sends up to 20 numbers a second to orders with an idempotent producer, and
// consumes that topic as the only member of a group. Retries and back-off are the library's defaults. It prints:
//
//	sent PARTITION OFFSET VALUE MILLISECONDS  with offset -1 if it is unknown
//	read PARTITION OFFSET VALUE
//	failed REASON
//	stopped                                   after it has flushed, committed and left the group
type instance struct {
	lines func() []string
	stop  func()
	// pending counts unacknowledged records; only franz-go has it.
	pending func() int64
}

func startJava(s side, group string, first int64) instance {
	return processInstance(s.T, e2e.StartProgram(s, "MovingApplication", instanceArgs(s, group, first)...))
}

func startLibrdkafka(s side, group string, first int64) instance {
	script := filepath.Join(e2e.Root(), "testdata", "clients", "moving_application.py")
	args := append([]string{"-u", script}, instanceArgs(s, group, first)...)
	return processInstance(s.T, e2e.Start(s, group, s.TempDir(), nil, "python3", args...))
}

func instanceArgs(s side, group string, first int64) []string {
	return []string{s.bootstrap(), orders, fmt.Sprint(orderPartitions), group, fmt.Sprint(first)}
}

func processInstance(t *testing.T, p *e2e.Process) instance {
	return instance{lines: p.Lines, stop: func() {
		p.Signal(syscall.SIGTERM)
		p.WaitLine(t, "^stopped$", deadline)
	}}
}

// output collects the lines of an instance in this process.
type output struct {
	mu    sync.Mutex
	lines []string
}

func (o *output) print(line string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.lines = append(o.lines, line)
}

func (o *output) all() []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clip(o.lines)
}

func startFranz(s side, group string, first int64) instance {
	cl, err := kgo.NewClient(kgo.SeedBrokers(s.Addrs...), kgo.ConsumeTopics(orders), kgo.ConsumerGroup(group),
		kgo.SessionTimeout(2*time.Minute), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	s.Must(err)
	s.Cleanup(cl.Close)
	ctx, cancel := context.WithCancel(s.Context())
	var out output
	var running sync.WaitGroup
	running.Go(func() {
		tick := time.NewTicker(50 * time.Millisecond)
		defer tick.Stop()
		for value := first; ctx.Err() == nil; value++ {
			began := <-tick.C
			record := &kgo.Record{Topic: orders, Partition: int32(value % orderPartitions), Value: fmt.Append(nil, value)}
			cl.Produce(s.Context(), record, func(r *kgo.Record, err error) {
				if err != nil {
					out.print(fmt.Sprintf("failed %s %v", r.Value, err))
				} else {
					out.print(fmt.Sprintf("sent %d %d %s %d", r.Partition, r.Offset, r.Value, time.Since(began).Milliseconds()))
				}
			})
		}
	})
	running.Go(func() {
		for ctx.Err() == nil {
			fetches := cl.PollFetches(ctx)
			if err := fetches.Err(); err != nil && ctx.Err() == nil {
				out.print(fmt.Sprint("failed ", err))
			}
			fetches.EachRecord(func(r *kgo.Record) { out.print(fmt.Sprintf("read %d %d %s", r.Partition, r.Offset, r.Value)) })
		}
	})
	return instance{lines: out.all, pending: cl.BufferedProduceRecords, stop: func() {
		cancel()
		running.Wait()
		s.Must(cl.Flush(e2e.Within(s.T)))
		s.Must(cl.CommitUncommittedOffsets(e2e.Within(s.T)))
		cl.Close()
	}}
}

// application is a series of instances. They are one process in the history, so the checker flags a record that is
// skipped, repeated or reordered by a move.
type application struct {
	name    string // also that of its group
	launch  func(s side, group string, first int64) instance
	process int
	history *history.Recorder

	current instance
	runs    int64
	parsed  int           // lines of the current instance
	sent    []history.Mop // by the current instance, in the order of acknowledgement
	// acked and position are one past the last offset that was acknowledged, and read.
	acked, position [orderPartitions]int64
	slowest         time.Duration // acknowledgement
}

func (a *application) start(s side) {
	a.runs++
	a.current, a.parsed = a.launch(s, a.name, int64(a.process)*1e9+a.runs*1e7), 0
}

// stop adds the instance's sends to the history in the order of sending, which is that of their values. Acknowledgements
// come in another order if the Java client retries a batch that was stored, while a later one succeeds.
func (a *application) stop(t *testing.T) {
	a.current.stop()
	a.collect(t)
	slices.SortFunc(a.sent, func(x, y history.Mop) int { return cmp.Compare(x.Value, y.Value) })
	for _, m := range a.sent {
		a.history.Add(history.Op{Process: a.process, Type: history.OK, F: history.Send, Ops: []history.Mop{m}})
	}
	a.sent = nil
}

// collect reads new output.
func (a *application) collect(t *testing.T) {
	for _, line := range a.current.lines()[a.parsed:] {
		a.parsed++
		var partition int32
		var offset, value, ms int64
		var err error
		switch event, fields, _ := strings.Cut(line, " "); event {
		case "sent":
			_, err = fmt.Sscan(fields, &partition, &offset, &value, &ms)
			a.sent = append(a.sent, history.Mop{Key: e2e.Key(orders, partition), Offset: offset, Value: value})
			a.acked[partition], a.slowest = max(a.acked[partition], offset+1), max(a.slowest, time.Duration(ms)*time.Millisecond)
		case "read":
			_, err = fmt.Sscan(fields, &partition, &offset, &value)
			polled := map[string][][2]int64{e2e.Key(orders, partition): {{offset, value}}}
			a.history.Add(history.Op{Process: a.process, Type: history.OK, F: history.Poll, Ops: []history.Mop{{Polled: polled}}})
			if offset != a.position[partition] {
				err = fmt.Errorf("want offset %d", a.position[partition])
			}
			a.position[partition] = offset + 1
		case "failed":
			t.Fatalf("%s, run %d: %s", a.name, a.runs, line)
		default:
			if strings.HasPrefix(line, "%") { // librdkafka's log tells why it changed its epoch, which may duplicate records
				t.Logf("%s, run %d: %s", a.name, a.runs, line)
			}
		}
		if err != nil {
			t.Fatalf("%s, run %d: %q: %v", a.name, a.runs, line, err)
		}
	}
}

func TestSendsAreJudgedInTheOrderOfSending(t *testing.T) {
	suite.Require(t, suite.Quick)
	for output, reordered := range map[string]bool{
		"sent 0 1 13 0,sent 0 0 10 0,read 0 0 10,read 0 1 13": false,
		"sent 0 1 10 0,sent 0 0 13 0,read 0 0 13,read 0 1 10": true,
		"sent 0 0 13 0,sent 0 1 10 0,read 0 0 13,read 0 1 10": true,
	} {
		a := &application{process: 1, history: history.NewRecorder(),
			current: instance{lines: func() []string { return strings.Split(output, ",") }, stop: func() {}}}
		a.stop(t)
		found := history.Check(a.history.Ops())
		if (len(found) > 0) != reordered || (reordered && found[0].Name != "nonmonotonic-send") {
			t.Errorf("%s: %+v", output, found)
		}
	}
}
