package table

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/peerlink"
	"chronik/protocol/config"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

const (
	// watchTime is how long a fetch stays parked.
	watchTime = time.Hour
	// reportEvery is how often a coordinator is reminded of new records, in case it is a new one.
	reportEvery = 5 * time.Second
	// maxStandstill is how long, beyond the commit interval, a table's lag may fail to shrink before TableLagging is raised.
	maxStandstill = 10 * time.Minute
	// maxQueueTime limits a write's wait for memory, leaving half of the coordinator's timeout for the write itself.
	maxQueueTime = writeTimeout / 2
)

// worker watches the partitions that its node leads.
type worker struct {
	*host
	sources   map[kafka.TopicID]*source
	reporting ask.Handle // timer for reporting tables with new records
	ticking   ask.Handle // runs only while there are such tables
	lag       *metrics.Gauge
}

// source is the worker's state for a topic that feeds a table.
type source struct {
	topic    *cluster.Topic
	table    *cluster.Table // nil until it is created
	watches  map[kafka.PartitionIndex]*watch
	due      int // watches that have found work
	reported bool
	queuedAt time.Duration // when its write began to wait for memory, or 0

	// caughtUp is when the table last had all of this node's records, and gainedAt when its backlog last shrank.
	caughtUp, gainedAt time.Duration
	backlog            int64     // offsets that the last committed write has left
	proposed           *proposal // the last write, until the table's next version
}

// proposal is the outcome of a write that is not committed yet.
type proposal struct {
	positions map[kafka.PartitionIndex]cluster.TablePosition
	began     time.Duration
	backlog   int64
}

// watch waits for records beyond a position.
type watch struct {
	position cluster.TablePosition
	known    bool
	due      bool
	cancel   func()
}

func newWorker(h *host) *worker {
	return &worker{host: h, sources: map[kafka.TopicID]*source{},
		lag: h.node.Metrics.GetOrCreateGauge("chronik_table_lag_seconds", nil)}
}

// knows reports whether a topic and its table are unchanged since the last reconcile.
func (w *worker) knows(t *cluster.Topic, im *cluster.Image) bool {
	s := w.sources[t.StoredAs()]
	return s != nil && s.topic == t && s.table == im.Tables[t.StoredAs()]
}

func (w *worker) reconcile(im *cluster.Image, id kafka.TopicID) {
	topic, s := im.Stored(id), w.sources[id]
	if !im.FillsTable(topic) || im.Fence().Detached {
		if s != nil {
			for _, p := range slices.Sorted(maps.Keys(s.watches)) {
				s.unwatch(p)
			}
			delete(w.sources, id)
		}
		return
	}
	if s == nil {
		s = &source{watches: map[kafka.PartitionIndex]*watch{}}
		w.sources[id] = s
	}
	if table := im.Tables[id]; table != s.table {
		s.committed(table)
	}
	s.topic = topic
	for _, p := range topic.Partitions {
		position, known := s.table.Position(p.Index)
		leads := w.leads(p.Group)
		if old := s.watches[p.Index]; old != nil && (!leads || old.position != position || old.known != known) {
			s.unwatch(p.Index)
		}
		if leads && s.watches[p.Index] == nil {
			w.watch(s, p, &watch{position: position, known: known, cancel: func() {}})
		}
	}
	if len(s.watches) == 0 {
		s.backlog = 0
	}
}

// committed installs a new state of the table, and updates the lag if that state includes this worker's last write.
func (s *source) committed(table *cluster.Table) {
	p := s.proposed
	s.table = table
	s.proposed = nil
	s.reported = false
	if p == nil {
		return
	}
	for index, written := range p.positions {
		if position, _ := table.Position(index); position.Next != written.Next {
			return
		}
	}
	if p.backlog == 0 {
		s.caughtUp = p.began
	}
	if p.backlog == 0 || p.backlog < s.backlog {
		s.gainedAt = p.began
	}
	s.backlog = p.backlog
}

func (s *source) unwatch(p kafka.PartitionIndex) {
	if old := s.watches[p]; old != nil {
		old.cancel()
		if old.due {
			s.due--
		}
		delete(s.watches, p)
	}
}

func (w *worker) watch(s *source, p *cluster.Partition, x *watch) {
	s.watches[p.Index] = x
	if !x.known || x.position.Adopted || x.position.Attached {
		w.markDue(s, x)
		return
	}
	var sent message.ReplyTo
	replica := w.node.View.Replica(p.Group)
	request := ask.For(w.box, replica, 2*watchTime, func(to message.ReplyTo) *message.Fetch {
		sent = to
		f := probe(to, x.position)
		f.Wait, f.Withdrawn = watchTime, true
		return f
	}, func(m *message.FetchReply, err error) {
		if err == nil && hasWork(m, x.position) {
			x.cancel = func() {}
			w.markDue(s, x)
			return
		}
		x.cancel = w.box.After(time.Second, func() {
			s.unwatch(p.Index)
			w.requeue(s.topic.StoredAs())
		}).Cancel
	})
	x.cancel = func() {
		request.Cancel()
		if replica != nil {
			w.box.Context().Send(replica, &message.CancelFetch{ReplyTo: sent})
		}
	}
}

func hasWork(m *message.FetchReply, position cluster.TablePosition) bool {
	if m.Reason != kerror.None {
		return m.Reason == kerror.OffsetOutOfRange
	}
	return m.LastStable > position.Next || m.DivergingEpoch != kafka.NoLeaderEpoch
}

// markDue records that a watched partition has work, and schedules a report to the coordinator.
func (w *worker) markDue(s *source, x *watch) {
	if s.due == 0 && s.backlog == 0 {
		s.caughtUp, s.gainedAt = w.now(), w.now()
	}
	x.due = true
	s.due++
	if !s.reported && !w.reporting.Pending() {
		w.reporting = w.box.After(settleTime, func() { w.report(false) })
	}
	if !w.ticking.Pending() {
		w.ticking = w.box.After(reportEvery, w.tick)
	}
}

// report tells coordinators of the tables that have work. A lost report is repeated by the next tick.
func (w *worker) report(again bool) {
	byNode := map[wal.ReplicaID][]kafka.TopicID{}
	for _, id := range sortedIDs(w.sources) {
		if s := w.sources[id]; s.due > 0 && (again || !s.reported) {
			to := peerlink.TableCoordinator(w.node, s.topic)
			byNode[to], s.reported = append(byNode[to], id), true
		}
	}
	for _, to := range slices.Sorted(maps.Keys(byNode)) {
		peerlink.TablesDue.Ask(w.box, w.node, to, replyTimeout, byNode[to], func(extension.None, error) {})
	}
}

func (w *worker) tick() {
	w.report(true)
	var lagging []health.Condition
	lag, busy := time.Duration(0), false
	for _, s := range w.sources {
		if s.due == 0 {
			continue
		}
		lag, busy = max(lag, w.now()-s.caughtUp), true
		if w.now()-s.gainedAt > maxStandstill+config.TableOf(s.topic.Configs).CommitInterval() {
			problem := fmt.Sprintf("the table of %s is %v behind, and its lag is not shrinking; retention and compaction wait for it",
				s.topic.Name, (w.now() - s.caughtUp).Round(time.Minute))
			lagging = append(lagging, health.Condition{Subject: s.topic.Name, Problem: problem}.Advise(
				"fix any other finding about the table, spread the topic over more nodes or cores, or run %s",
				remedy.FreezeTable.Losing("the records that expire while the table is frozen", s.topic.Name)))
		}
	}
	w.lag.Set(lag.Seconds())
	w.node.Health.Conditions.Replace(health.TableLagging, lagging...)
	if busy {
		w.ticking = w.box.After(reportEvery, w.tick)
	}
}

// write serves the call WriteTable. A request that has waited too long for memory is answered with nothing, since its
// file would come too late. The table keeps its place in the queue.
func (w *worker) write(req peerlink.TableWrite, reply func(peerlink.TableWritten, error)) {
	s := cmp.Or(w.sources[req.Topic], &source{})
	s.queuedAt = cmp.Or(s.queuedAt, w.now())
	var withdraw func()
	busy := w.box.After(maxQueueTime, func() {
		withdraw()
		reply(peerlink.TableWritten{Backlog: true}, nil)
	})
	withdraw = w.slots.acquire(s.queuedAt, func() {
		busy.Cancel()
		s.queuedAt = 0
		x := &write{host: w.host, request: req}
		x.done = func(err error) {
			if s := w.sources[req.Topic]; s != nil && err == nil && req.Refill == nil {
				w.wrote(s, x)
			}
			if err != nil {
				x.result = peerlink.TableWritten{Problem: err.Error()}
			}
			reply(x.result, nil)
			w.slots.release()
		}
		x.start()
	})
}

// wrote records a finished write as the source's proposal, and renews the watches of partitions that turned out to have no
// work.
func (w *worker) wrote(s *source, x *write) {
	if positions := x.result.Progress.Positions; len(positions) > 0 {
		s.proposed = &proposal{positions: positions, began: x.began, backlog: x.backlog()}
	}
	for _, c := range x.all {
		if _, moved := x.result.Progress.Positions[c.partition.Index]; !moved && c.left() == 0 {
			if old := s.watches[c.partition.Index]; old != nil && old.due {
				s.unwatch(c.partition.Index)
				w.requeue(s.topic.StoredAs())
			}
		}
	}
}
