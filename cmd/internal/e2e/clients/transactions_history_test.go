//go:build e2e

package clients

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/cmd/internal/history"
)

// TestTransactionsHistory: transactional producers of Java, librdkafka and franz-go write records, and copy
// those of each other exactly once, while one node after the other is killed, including coordinators and
// leaders. The checker must find nothing: no aborted or torn transaction that was read, no read before the
// commit was requested, and no record that was copied twice or not at all.
func TestTransactionsHistory(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	e2e.Classpath(t)
	e2e.Needs(t, "python3")
	c := e2e.StartCluster(t, 3, "--config", e2e.ConfigFile(t, "transaction.abort.timed.out.transaction.cleanup.interval.ms=1000", "group.initial.rebalance.delay.ms=0"))
	clients := []string{"java", "librdkafka", "franz"}
	var topics []string
	for _, who := range clients {
		for _, what := range []string{"w-", "c-"} {
			topics = append(topics, what+who)
			e2e.CreateTopic(t, c.Addrs(), what+who, 2, 3, nil)
		}
	}
	const lasts = 16 * time.Second
	l := &ledger{t: t, addrs: c.Addrs(), rec: history.NewRecorder()}
	l.zero = time.Now().UnixNano() - l.rec.Now()
	args := func(i int) []string { // who writes, and copies what the one before writes
		return []string{c.Bootstrap(), strconv.Itoa(int(lasts.Seconds())), strconv.Itoa(i + 1), "w-" + clients[i], "w-" + clients[(i+2)%3], "c-" + clients[i]}
	}
	java := e2e.StartProgram(t, "Transactions", args(0)...)
	java.WaitLine(t, "^ready", time.Minute) // it may take longer to start than the other program lasts
	python := e2e.Start(t, "transactions.py", t.TempDir(), nil, "python3", append([]string{filepath.Join(e2e.Root(), "testdata", "clients", "transactions.py")}, args(1)...)...)
	python.WaitLine(t, "^ready", time.Minute)
	programs := []*e2e.Process{java, python}
	ctx, cancel := context.WithTimeout(context.Background(), lasts)
	defer cancel()
	var running sync.WaitGroup
	running.Go(func() { l.write(ctx, 3, "w-franz") })
	running.Go(func() { l.copy(ctx, 3, "w-librdkafka", "c-franz") })
	running.Go(func() { l.watch(ctx, topics) })
	tick := time.NewTicker(lasts / 7)
	defer tick.Stop()
	for _, n := range c.Nodes {
		<-tick.C
		n.Kill()
		<-tick.C
		n.Restart(t)
	}
	running.Wait()
	for _, p := range programs {
		p.WaitLine(t, "^done", time.Minute)
	}
	l.final(topics, clients)
	ops := l.ops(programs)
	counts := map[string]map[string]int{}
	for _, op := range ops {
		for _, m := range op.Ops {
			if topic, _, _ := strings.Cut(m.Key, "-0"); op.F == history.Txn && m.Polled == nil && topic != m.Key {
				if counts[topic] == nil {
					counts[topic] = map[string]int{}
				}
				counts[topic][op.Type]++
			}
		}
	}
	t.Logf("%d operations; sends to the first partitions: %v", len(ops), counts)
	for _, who := range clients {
		if w := counts["w-"+who]; w[history.OK] < 20 || w[history.Fail] == 0 || counts["c-"+who][history.OK] == 0 {
			t.Errorf("%s: nothing was tested: %v, copies %v", who, w, counts["c-"+who])
		}
	}
	if bad := history.Blamed(history.Check(ops)); len(bad) > 0 {
		kept := filepath.Join(os.TempDir(), fmt.Sprintf("chronik-transactions-%d.jsonl", time.Now().Unix()))
		if f, err := os.Create(kept); err == nil {
			_ = history.Write(f, ops)
			f.Close()
		}
		t.Errorf("%d violations, the first: %+v\ngo run ./cmd/chronik-check %s", len(bad), bad[:min(len(bad), 10)], kept)
	}
}

// ledger is what franz-go's part does, and the history of all.
type ledger struct {
	t     *testing.T
	addrs []string
	rec   *history.Recorder
	zero  int64 // of the history, on the clock that all programs have

	copier []kgo.Opt // more options for copy
}

// outcome of a transaction that was decided, or not: one whose commit was never asked for is not there.
func outcome(err error, asked bool) string {
	switch {
	case err == nil && asked:
		return history.OK
	case asked:
		return history.Info
	}
	return history.Fail
}

func value(m *history.Mop) []byte { return strconv.AppendInt(nil, m.Value, 10) }

// write writes transactions into both partitions, and aborts every third.
func (l *ledger) write(ctx context.Context, number int, topic string) {
	open := func() *kgo.Client {
		return e2e.Client(l.t, l.addrs, kgo.TransactionalID("franz-write"), kgo.TransactionTimeout(10*time.Second), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	}
	cl := open()
	defer func() { cl.Close() }()
	next, process := int64(number*1_000_000), number
	for i := 0; ctx.Err() == nil; i++ {
		op := history.Op{Began: l.rec.Now(), Process: process, F: history.Txn}
		commit := i%3 != 2
		err := cl.BeginTransaction()
		if err == nil {
			var rs []*kgo.Record
			for k := range 4 {
				next++
				op.Ops = append(op.Ops, history.Mop{Key: e2e.Key(topic, int32(k%2)), Value: next, Offset: -1})
				rs = append(rs, &kgo.Record{Topic: topic, Partition: int32(k % 2), Value: value(&op.Ops[k])})
			}
			err = cl.ProduceSync(context.Background(), rs...).FirstErr()
			for k, r := range rs {
				if err == nil {
					op.Ops[k].Offset = r.Offset
				}
			}
		}
		if err == nil && commit {
			op.Ending = l.rec.Now()
		}
		if err == nil {
			err = cl.EndTransaction(context.Background(), kgo.TransactionEndTry(commit))
		}
		op.Type = outcome(err, op.Ending > 0)
		l.rec.Add(op)
		if err != nil {
			l.t.Logf("transaction %d: %v", i, err)
			process++
			cl.Close()
			cl = open()
		}
	}
}

// copy copies a topic exactly once, and changes its mind now and then.
func (l *ledger) copy(ctx context.Context, number int, from, to string) {
	var s *kgo.GroupTransactSession
	open := func() {
		var err error
		s, err = kgo.NewGroupTransactSession(append([]kgo.Opt{kgo.SeedBrokers(l.addrs...), kgo.TransactionalID("franz-copy"), kgo.TransactionTimeout(10 * time.Second), kgo.ConsumerGroup("copy-" + from),
			kgo.ConsumeTopics(from), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.RequireStableFetchOffsets(), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.RecordPartitioner(kgo.ManualPartitioner())}, l.copier...)...)
		if err != nil {
			l.t.Error(err)
		}
	}
	open()
	defer func() { s.Close() }()
	next, process := int64(number*1_000_000+500_000), number+1000
	for i := 0; ctx.Err() == nil && !l.t.Failed(); i++ {
		began := l.rec.Now()
		fs := s.PollRecords(ctx, 20)
		if fs.NumRecords() == 0 {
			continue
		}
		op := history.Op{Began: began, Process: process, F: history.Txn, ReadCommitted: true, Ops: []history.Mop{{Polled: map[string][][2]int64{}}}}
		err := s.Begin()
		var mu sync.Mutex
		commit := i%4 != 3
		if err == nil {
			fs.EachRecord(func(r *kgo.Record) {
				next++
				k := e2e.Key(from, r.Partition)
				v, _ := strconv.ParseInt(string(r.Value), 10, 64)
				op.Ops[0].Polled[k] = append(op.Ops[0].Polled[k], [2]int64{r.Offset, v})
				op.Ops = append(op.Ops, history.Mop{Key: e2e.Key(to, r.Partition), Value: next, Offset: -1, From: k, FromOffset: r.Offset})
				at := len(op.Ops) - 1
				s.Produce(context.Background(), &kgo.Record{Topic: to, Partition: r.Partition, Value: value(&op.Ops[at])}, func(r *kgo.Record, err error) {
					mu.Lock()
					defer mu.Unlock()
					if err == nil {
						op.Ops[at].Offset = r.Offset
					}
				})
			})
			if commit {
				op.Ending = l.rec.Now()
			}
			var done bool
			done, err = s.End(context.Background(), kgo.TransactionEndTry(commit))
			if err == nil && !done {
				op.Ending = 0 // aborted
			}
		}
		mu.Lock()
		op.Type = outcome(err, op.Ending > 0)
		l.rec.Add(op)
		mu.Unlock()
		if op.Type != history.OK {
			process++
		}
		if err != nil {
			l.t.Logf("copy %d: %v", i, err)
			s.Close()
			open()
		}
	}
}

// watch reads everything that is committed as it comes.
func (l *ledger) watch(ctx context.Context, topics []string) {
	cl := e2e.Client(l.t, l.addrs, kgo.ConsumeTopics(topics...), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	defer cl.Close()
	for ctx.Err() == nil {
		began := l.rec.Now()
		m := history.Mop{Polled: map[string][][2]int64{}}
		cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) { polledAt(&m, r) })
		if len(m.Polled) > 0 {
			l.rec.Add(history.Op{Began: began, Process: 9000, Type: history.OK, F: history.Poll, ReadCommitted: true, Ops: []history.Mop{m}})
		}
	}
}

func polledAt(m *history.Mop, r *kgo.Record) {
	v, _ := strconv.ParseInt(string(r.Value), 10, 64)
	k := e2e.Key(r.Topic, r.Partition)
	m.Polled[k] = append(m.Polled[k], [2]int64{r.Offset, v})
}

// final reads everything, once no transaction is open, and where the groups are.
func (l *ledger) final(topics, clients []string) {
	cl := e2e.Client(l.t, l.addrs, kgo.ConsumeTopics(topics...), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	defer cl.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	admin := kadm.NewClient(cl)
	left := map[string]int64{} // the last offset of each partition; a marker is there
	e2e.Eventually(l.t, 40*time.Second, "the end of all transactions", func() error {
		ends, err := admin.ListEndOffsets(ctx, topics...)
		stable, err2 := admin.ListCommittedOffsets(ctx, topics...)
		if err := cmp.Or(err, err2, ends.Error(), stable.Error()); err != nil {
			return err
		}
		ends.Each(func(o kadm.ListedOffset) {
			if o.Offset > 0 {
				left[e2e.Key(o.Topic, o.Partition)] = o.Offset - 1
			}
			if s, _ := stable.Lookup(o.Topic, o.Partition); s.Offset != o.Offset {
				err = fmt.Errorf("%s-%d is stable to %d of %d", o.Topic, o.Partition, s.Offset, o.Offset)
			}
		})
		return err
	})
	m := history.Mop{Polled: map[string][][2]int64{}}
	for len(left) > 0 {
		fs := cl.PollFetches(ctx)
		if ctx.Err() != nil {
			l.t.Fatalf("the end is not read: %v, %v", left, fs.Errors())
		}
		fs.EachRecord(func(r *kgo.Record) {
			if !r.Attrs.IsControl() {
				polledAt(&m, r)
			}
			if k := e2e.Key(r.Topic, r.Partition); r.Offset >= left[k] {
				delete(left, k)
			}
		})
	}
	op := history.Op{Process: 9001, Type: history.OK, F: history.Final, Ops: []history.Mop{m}}
	for _, who := range clients {
		// A node that has just restarted may not know the coordinator yet, and kadm does not retry the look-up.
		var at kadm.OffsetResponses
		e2e.Eventually(l.t, 30*time.Second, "the offsets of "+who, func() (err error) {
			at, err = admin.FetchOffsets(e2e.Within(l.t), "copy-w-"+who)
			return cmp.Or(err, at.Error())
		})
		at.Each(func(o kadm.OffsetResponse) {
			op.Ops = append(op.Ops, history.Mop{Key: e2e.Key(o.Topic, o.Partition), Offset: o.At})
		})
	}
	l.rec.Add(op)
}

// ops is the history of all programs.
func (l *ledger) ops(programs []*e2e.Process) []history.Op {
	all := l.rec.Ops()
	for _, p := range programs {
		for _, line := range p.Lines() {
			raw, is := strings.CutPrefix(line, "HIST ")
			if !is {
				continue
			}
			var op history.Op
			if err := json.Unmarshal([]byte(raw), &op); err != nil {
				l.t.Fatalf("%s: %v in %s", p.Name, err, line)
			}
			for _, at := range []*int64{&op.Began, &op.Ended, &op.Ending} {
				if *at != 0 {
					*at -= l.zero
				}
			}
			all = append(all, op)
		}
	}
	slices.SortStableFunc(all, func(a, b history.Op) int { return cmp.Compare(a.Ended, b.Ended) })
	for i := range all {
		all[i].Index = i
	}
	return all
}
