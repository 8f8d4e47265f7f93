package walwriter

import (
	"slices"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/message"
	"chronik/actors/node/metric"
	"chronik/protocol/batch"
	"chronik/wal"
)

// depth is how many rounds may be under way at once. With two of them, a disk makes a third more rounds durable per
// second. The third is only for full rounds, and keeps the disk busy while clients refill the others.
const depth = 3

// fullRound is how many bytes of entries a round takes, unless one write has more. Larger rounds could
// hold all batches that clients have in flight, so that CPU and disk took turns.
const fullRound = 1500_000

// largestRound is how many bytes a round takes at most when so much waits that the other rounds stay full. Fewer syncs
// then give 4 to 7 % more throughput.
const largestRound = 4_000_000

// keptWrites is the most room for writes with which a flight is used again. Rounds of thousands of groups are rare.
const keptWrites = 1024

type flush struct{}

var flushMessage = &flush{}

// flight is a round on its way to the disk, with the messages that wait for it.
type flight struct {
	written time.Duration // when the sync began
	round   *wal.Round
	asked   []*message.WriteLog
	writes  []wal.Write
	began   time.Duration // monotonic
	landed  bool
	disk    *actor.PID
}

// Writer is the actor of the WAL writer.
type Writer struct {
	node        *actors.Node
	log         *wal.Log // lent to a disk actor while lent is set
	queue       []*message.WriteLog
	queuedBytes int // of their entries
	queued      bool
	flights     []*flight // in the order of their rounds
	spare       []*flight
	disks       []*actor.PID   // idle ones
	maker       *actor.PID     // creates spare files
	made        *wal.SpareFile // finished while the log was lent
	fill        zeroFill
	lent        bool
	due         bool // free files and check the disk before the next round
	looked      time.Duration
	full        bool
	filled      bool // an injected fault pretends that the disk is full
	look        bool // check the disk's space even if that was done recently
	closing     *message.Shutdown
	asked       uint64 // generation of the log's newest file when groups were last asked to release old ones
	ended       uint64 // number of rounds
	lastTick    int64  // the log's count of rounds at the last tick
	idle        bool   // a whole tick has passed without a round

	rounds, bytes, writesDone *metrics.Counter
	latency                   *metric.Latency
	room                      *room
}

// New returns the producer of the WAL writer, which owns the log from then on.
func New(node *actors.Node, log *wal.Log) func() actor.Actor {
	return func() actor.Actor {
		return &Writer{node: node, log: log,
			rounds:     node.Metrics.NewCounter("chronik_wal_rounds_total"),
			bytes:      node.Metrics.NewCounter("chronik_wal_bytes_total"),
			writesDone: node.Metrics.NewCounter("chronik_wal_writes_total"),
			latency:    metric.NewLatency(node.Metrics, "chronik_wal_commit_seconds"),
			room:       newRoom(node)}
	}
}

// Receive dispatches messages to their methods.
func (w *Writer) Receive(ctx actor.Context) {
	switch m := ctx.Message().(type) {
	case *actor.Started:
		props := w.node.Runtime.Props(actors.KindLogDisk, func() actor.Actor { return &disk{w.node} })
		for range depth {
			w.disks = append(w.disks, ctx.Spawn(props))
		}
		w.maker = ctx.Spawn(props)
	case *message.WriteLog:
		if w.closing != nil { // such writes are never acknowledged, as after a crash
			return
		}
		w.queue = append(w.queue, m)
		size := wal.BytesOf(m.Write.Entries)
		w.queuedBytes += size
		w.node.Backlog.Unlogged.Add(int64(size))
		w.node.Backlog.UnloggedEntries.Add(int64(len(m.Write.Entries)))
		if !w.queued && w.worthRound() { // else the end of a round calls next
			w.queued = true
			ctx.Send(ctx.Self(), flushMessage)
		}
	case *flush:
		w.queued = false
		w.next(ctx)
	case *flight:
		m.landed = true
		w.disks = append(w.disks, m.disk)
		w.land(ctx)
		w.next(ctx)
	case *loan:
		w.lent = false
		w.disks = append(w.disks, m.disk)
		w.back(ctx, m)
		w.next(ctx)
	case *wal.SpareFile:
		w.spareBack(ctx, m)
	case *fillPiece:
		w.spareBack(ctx, m.file)
	case *fillDue:
		w.fill.resume(ctx, m, w.maker)
	case *message.Tick:
		w.tick(ctx)
	case *message.FillDisk:
		w.filled, w.due, w.look = m.Full, true, true
		w.next(ctx)
	case *message.Shutdown:
		w.closing = m
		w.next(ctx)
	}
}

// next begins what can begin: rounds with what waits, if that is enough, or, if none is under
// way, an operation that cannot run beside rounds.
func (w *Writer) next(ctx actor.Context) {
	switch {
	case w.lent || len(w.disks) == 0:
	case w.due:
		if len(w.flights) == 0 {
			w.due = false
			w.lend(ctx, &loan{look: w.look, idle: w.idle})
			w.look, w.idle = false, false
		}
	case w.worthRound():
		w.begin(ctx)
	case w.closing != nil && len(w.flights) == 0:
		w.lendWithSpare(ctx, &loan{end: true})
	}
}

// worthRound reports whether enough waits for a round: anything if the log is idle, and otherwise as many writes as
// the newest round under way has. A round costs the same system calls and interrupts whatever its size, and a small
// one behind a large one could not end before it anyway. A full round never waits.
func (w *Writer) worthRound() bool {
	if n := len(w.flights); n > 0 {
		return len(w.queue) >= len(w.flights[n-1].asked) && n < 2 || w.queuedBytes >= fullRound
	}
	return len(w.queue) > 0
}

// begin writes what waits, as far as it fits into a round and into the file. If nothing does, it begins the next file,
// once the other rounds have ended and that file exists.
func (w *Writer) begin(ctx actor.Context) {
	f := w.newFlight()
	n := w.log.Fit(f.writes)
	clear(f.writes[n:])
	f.writes = f.writes[:n]
	f.orderByGroup(w.queue, w.log.Sharing().Options.LargeEntry)
	round, fits := w.log.Begin(f.writes)
	if !fits {
		if w.spare = append(w.spare, f); len(w.flights) == 0 {
			w.lendWithSpare(ctx, &loan{next: &w.queue[0].Write})
		}
		return
	}
	f.asked = append(f.asked, w.queue[:n]...)
	w.queue = slices.Delete(w.queue, 0, n)
	for i := range f.writes {
		w.queuedBytes -= wal.BytesOf(f.writes[i].Entries)
	}
	f.round = round
	w.flights = append(w.flights, f)
	f.disk = w.disk()
	w.underWay()
	ctx.Send(f.disk, f)
	w.next(ctx)
}

// newFlight returns a flight with the writes of the waiting messages, up to a full round or half of them.
func (w *Writer) newFlight() *flight {
	var f *flight
	if n := len(w.spare); n > 0 {
		f, w.spare = w.spare[n-1], w.spare[:n-1]
	} else {
		f = &flight{}
	}
	f.writes, f.landed, f.round, f.began = f.writes[:0], false, nil, w.node.Env.Clock.Monotonic()
	size, limit := 0, min(max(w.queuedBytes/2, fullRound), largestRound)
	for _, m := range w.queue {
		if size += wal.BytesOf(m.Write.Entries); size > limit && len(f.writes) > 0 {
			break
		}
		f.writes = append(f.writes, m.Write)
	}
	return f
}

// disk returns an idle disk actor, and takes it off the list.
func (w *Writer) disk() *actor.PID {
	n := len(w.disks) - 1
	pid := w.disks[n]
	w.disks = w.disks[:n]
	return pid
}

// lend lends the log to a disk actor, which sends it back.
func (w *Writer) lend(ctx actor.Context, l *loan) {
	w.lent, l.log, l.room, l.disk = true, w.log, w.room, w.disk()
	w.underWay()
	ctx.Send(l.disk, l)
}

// underWay updates Node.Rounds.
func (w *Writer) underWay() {
	n := w.ended * 2
	if w.lent || len(w.flights) > 0 {
		n++
	}
	w.node.Rounds.Store(n)
}

// land ends the rounds that are on disk, in order, and answers their messages.
func (w *Writer) land(ctx actor.Context) {
	if !w.flights[0].landed {
		return
	}
	for len(w.flights) > 0 && w.flights[0].landed {
		f := w.flights[0]
		w.flights = append(w.flights[:0], w.flights[1:]...)
		before := w.log.Bytes
		w.log.End(f.round)
		w.answer(ctx, f, w.log.Bytes-before)
	}
	if w.segmentsFull() {
		w.tellRoom(ctx)
	}
	// A busy log frees files only when it begins a new one, since both stop its rounds.
	w.due = w.due || len(w.flights)+len(w.queue) == 0 && w.log.Due()
	if !w.log.Full() { // otherwise tick checks whether there is space again
		w.ahead(ctx)
	}
}

// ahead has a spare file created if the log needs one.
func (w *Writer) ahead(ctx actor.Context) {
	if s := w.log.MakeSpare(); s != nil {
		if !w.log.Full() && w.node.Background.Contended(w.node.Env.Clock.Monotonic()) {
			s.FillLater()
		}
		ctx.Send(w.maker, s)
	}
}

// spareBack takes a spare file back from the disk actor.
func (w *Writer) spareBack(ctx actor.Context, s *wal.SpareFile) {
	if s.Unfilled() && w.worthFilling(s) {
		w.fill.pause(ctx, w.node, s)
	} else {
		w.made = s
		w.keep(ctx)
	}
	w.next(ctx)
}

// lendWithSpare lends the log with its spare file, filled or not, since the log must not wait for background work.
// While a disk actor has the file, it does nothing.
func (w *Writer) lendWithSpare(ctx actor.Context, l *loan) {
	if s := w.fill.take(); s != nil {
		w.made = s
		w.keep(ctx)
	}
	if !w.log.Making() {
		w.lend(ctx, l)
	}
}

// keep gives a finished spare file to the log, or waits until the log is back.
func (w *Writer) keep(ctx actor.Context) {
	if w.lent || w.made == nil {
		return
	}
	w.log.KeepSpare(w.made)
	w.made = nil
	w.tellRoom(ctx)
}

func (w *Writer) answer(ctx actor.Context, f *flight, bytes int64) {
	w.ended++
	w.underWay()
	now := w.node.Env.Clock.Monotonic()
	took := now - f.began
	w.latency.Observe(took)
	w.node.Health.ObserveSync(took)
	w.rounds.Inc()
	w.writesDone.Add(len(f.asked))
	w.bytes.Add(int(bytes))
	done := make([]message.WriteDone, len(f.asked))
	for i, m := range f.asked {
		w.node.Backlog.Unlogged.Add(-int64(wal.BytesOf(m.Write.Entries)))
		w.node.Backlog.UnloggedEntries.Add(-int64(len(m.Write.Entries)))
		if m.Owner != nil {
			done[i] = message.WriteDone{Incarnation: m.Incarnation, Token: m.Token, At: f.writes[i].At, Written: f.written}
			ctx.Send(m.Owner, &done[i])
		}
		f.asked[i] = nil
	}
	if slices.ContainsFunc(f.writes, hasRecords) { // elections and metadata must not slow the restore that causes them
		w.node.Background.Committed(now, took, bytes)
	}
	f.asked, f.written = f.asked[:0], 0
	clear(f.writes)
	if cap(f.writes) <= keptWrites {
		w.spare = append(w.spare, f)
	}
}

// hasRecords reports whether a write is large enough to have a partition's batch.
func hasRecords(w wal.Write) bool {
	return w.Group != wal.MetaGroup && wal.BytesOf(w.Entries) >= batch.HeaderSize
}

// back takes the log back after a loan.
func (w *Writer) back(ctx actor.Context, l *loan) {
	if l.end {
		w.lent = true // for good: nothing may be written any more
		w.closing.Send(ctx, &message.ShutdownReply{Answered: message.Answered{Token: w.closing.Token}})
		return
	}
	w.ended++
	w.underWay()
	w.keep(ctx)
	w.ahead(ctx)
	w.tellRoom(ctx)
	reportReserve(&w.node.Health.Conditions, w.log)
	if newest := w.log.Newest(); newest != w.asked {
		w.asked = newest
		w.askRelease(ctx)
	}
}

// segmentsFull reports whether too much stays in memory because segments have no space. The log may still have free
// files then, which hold more than a small node's memory.
func (w *Writer) segmentsFull() bool {
	return w.node.Backlog.Unwritable.Load() > w.node.Budget.Backlog()
}

// tellRoom tells the broker when the disk becomes full, and when there is space again.
func (w *Writer) tellRoom(ctx actor.Context) {
	full := w.log.Full() || w.filled || w.segmentsFull()
	if full == w.full {
		return
	}
	w.full = full
	why := "no space to preallocate the next write-ahead log file"
	if w.filled {
		why = "injected fault"
	} else if !w.log.Full() {
		why = "no space to write segments"
	}
	ctx.Send(w.node.Broker(), &message.DiskState{Full: full, Why: why})
}

// tick checks what may change without a message: the disk's space, and which groups hold the oldest file.
func (w *Writer) tick(ctx actor.Context) {
	if w.lent {
		return
	}
	w.askRelease(ctx)
	now := w.node.Env.Clock.Monotonic()
	if w.full || now-w.looked >= lookEvery {
		w.due, w.looked = true, now
	}
	if w.log.Rounds == w.lastTick && len(w.flights)+len(w.queue) == 0 && w.log.Unwitnessed() {
		w.due, w.idle = true, true
	}
	w.lastTick = w.log.Rounds
	w.next(ctx)
}

// askRelease asks the groups that hold the oldest file to release it.
func (w *Writer) askRelease(ctx actor.Context) {
	pins := w.log.Pinned()
	if pins == nil && w.node.Background.Saturated(w.node.Env.Clock.Monotonic()) { // new files would slow producers
		pins = w.log.IdlePins()
	}
	for _, p := range pins {
		pid := w.node.View.Replica(p.Group)
		if p.Group == wal.MetaGroup {
			pid = w.node.Metadata()
		}
		if pid != nil {
			ctx.Send(pid, &message.ReleaseLog{Group: p.Group, UpTo: p.UpTo})
		}
	}
}
