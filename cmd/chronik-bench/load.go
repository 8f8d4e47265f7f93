package main

import (
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// overtime is how long a run waits for responses after its end. In open loop, it also makes sends in this
// time that were due before the end.
const overtime = 10 * time.Second

// retryPause is how often a connection checks whether the leaders were looked up again after a refusal.
const retryPause = 20 * time.Millisecond

// produce runs the producers and returns the measurements.
func produce(o options, m *meter) (result, error) {
	ts, err := leaders(o)
	if err != nil {
		return result{}, err
	}
	var acked *ledger
	if o.verify {
		acked = newLedger(o)
	}
	m.begin()
	if err := produceTo(o, m, ts, acked, m.lane); err != nil {
		return result{}, err
	}
	r := m.result()
	if acked != nil {
		r.Verified, err = acked.readBack()
	}
	return r, err
}

// produceTo runs the producers until the meter's end. Each connection writes to partitions that have the same
// leader at the beginning.
func produceTo(o options, m *meter, ts []target, acked *ledger, lane func() *lane) error {
	byLeader := map[string][]int32{}
	var addrs []string
	for _, t := range ts {
		if byLeader[t.addr] == nil {
			addrs = append(addrs, t.addr)
		}
		byLeader[t.addr] = append(byLeader[t.addr], t.partition)
	}
	if err := reachable(o, addrs); err != nil {
		return err
	}
	rs, err := newRoutes(o, ts)
	if err != nil {
		return err
	}
	defer rs.cl.Close()
	b := buildBatch(o)
	errs := make(chan error, o.connections)
	var wg sync.WaitGroup
	for i := range o.connections {
		addr := addrs[i%len(addrs)]
		parts := byLeader[addr]
		var mine []int32
		for k := i / len(addrs); k < len(parts); k += max(1, o.connections/len(addrs)) {
			mine = append(mine, parts[k])
		}
		if len(mine) == 0 {
			mine = append(mine, parts[i%len(parts)])
		}
		c := newConnection(o, m, i, mine, b, lane(), acked, rs)
		wg.Go(func() {
			if err := c.drive(); err != nil {
				errs <- fmt.Errorf("%s: %w", addr, err)
			}
		})
	}
	wg.Wait()
	close(errs)
	if err := <-errs; err != nil {
		return err
	}
	if m.bytes.Load() == 0 {
		return fmt.Errorf("no records were acknowledged; errors: %v", m.result().Refused)
	}
	return nil
}

// reachable returns an error if none of the leaders accepts a connection, which means that the advertised
// address or the network is wrong. A single one may just have ended.
func reachable(o options, addrs []string) (err error) {
	for _, addr := range addrs {
		var conn net.Conn
		if conn, err = o.credentials.Dial(addr, dialTimeout); err == nil {
			return conn.Close()
		}
	}
	return err
}

// connection is one of the producer's connections. Its writer needs a free place in flight for each send, or
// in open loop sends whatever is due. A send that a leader refused, or did not answer before its socket
// closed, goes to the partition's next leader; it keeps its place, and its latency counts from the first
// attempt. All fields belong to the writer, and readers tell it about responses through channels and atomics.
type connection struct {
	o          options
	m          *meter
	id         int
	partitions []int32
	frames     [][]byte // one for each partition
	batch      prebuilt
	lane       *lane
	acked      *ledger
	routes     *routes
	links      map[string]*link // by leader's address; only one until a leader moves
	readers    sync.WaitGroup
	places     chan struct{} // a token for each send in flight or waiting for a leader
	refused    chan send
	failed     chan error    // an error that is not retriable
	waiting    []send        // sends that wait for a leader
	away       []atomic.Bool // by frame: whether the partition has acknowledged nothing since its last refusal
	alarm      *time.Timer
	retry      *time.Timer
}

// send is one attempt to produce a batch.
type send struct {
	at      time.Time // when it was due (open loop) or first sent
	number  uint64
	frame   int
	view    int    // number of the view with its leader
	why     string // why it was refused
	counted bool   // already counted as refused
}

func newConnection(o options, m *meter, id int, partitions []int32, b prebuilt, l *lane, acked *ledger, rs *routes) *connection {
	depth := o.inFlight
	if o.rate > 0 {
		depth = 4096 // open loop: missing responses do not hold back sends
	}
	c := &connection{o: o, m: m, id: id, partitions: partitions, batch: b, lane: l, acked: acked, routes: rs, links: map[string]*link{},
		away:   make([]atomic.Bool, len(partitions)),
		places: make(chan struct{}, depth), refused: make(chan send, depth), failed: make(chan error, 1), alarm: time.NewTimer(time.Hour), retry: time.NewTimer(time.Hour)}
	for _, p := range partitions {
		c.frames = append(c.frames, produceFrame(o, p, b.raw))
	}
	return c
}

func (c *connection) drive() error {
	defer c.hangUp()
	loop := c.closedLoop
	if c.o.rate > 0 {
		loop = c.openLoop
	}
	if err := loop(); err != nil {
		return err
	}
	c.alarm.Reset(time.Until(c.m.until.Add(overtime)))
	for range cap(c.places) { // all places are free when every send has its response
		if ok, err := c.await(c.places); !ok {
			return err
		}
	}
	return nil
}

// closedLoop sends whenever there is a free place in flight.
func (c *connection) closedLoop() error {
	c.alarm.Reset(time.Until(c.m.until))
	sends := c.o.sendsPerConnection(len(c.batch.raw))
	for i := c.id; i-c.id < sends && time.Now().Before(c.m.until); i++ {
		if ok, err := c.await(c.places); !ok {
			return err
		}
		c.put(c.nth(i, time.Now()))
	}
	return nil
}

// openLoop sends every batch that is due before the end. If the broker does not accept it in time, it is sent
// later, and its latency counts from the time when it was due.
func (c *connection) openLoop() error {
	every := time.Second * time.Duration(c.o.connections) / time.Duration(c.o.rate)
	at := time.Now().Add(every * time.Duration(c.id) / time.Duration(c.o.connections))
	sends := c.o.sendsPerConnection(len(c.batch.raw))
	for i := c.id; i-c.id < sends && at.Before(c.m.until); i++ {
		if d := time.Until(at); d > 0 {
			c.alarm.Reset(d)
			if _, err := c.await(nil); err != nil {
				return err
			}
		}
		c.alarm.Reset(time.Until(c.m.until.Add(overtime)))
		if ok, err := c.await(c.places); err != nil {
			return err
		} else if ok {
			c.put(c.nth(i, at))
		} else {
			c.lane.missed(at, time.Now())
		}
		at = at.Add(every)
	}
	return nil
}

func (c *connection) nth(i int, at time.Time) send {
	return send{at: at, number: uint64(c.id)<<40 | uint64(i), frame: i % len(c.frames)}
}

// await takes a place in flight, or returns false when the alarm goes off. Meanwhile it repeats refused
// sends.
func (c *connection) await(place chan<- struct{}) (bool, error) {
	for {
		select {
		case place <- struct{}{}:
			return true, nil
		case <-c.alarm.C:
			return false, nil
		case err := <-c.failed:
			return false, err
		case s := <-c.refused:
			c.postpone(s, s.why)
		case <-c.retry.C:
			c.again()
		}
	}
}

// put sends a batch, unless others for the same partition are waiting already.
func (c *connection) put(s send) {
	if c.away[s.frame].Load() {
		c.wait(s)
	} else {
		c.transmit(s)
	}
}

// transmit sends a batch to the leader of its partition, as far as that is known.
func (c *connection) transmit(s send) {
	v := c.routes.view.Load()
	s.view = v.number
	l, err := c.linkTo(v, c.partitions[s.frame])
	if err != nil {
		c.postpone(s, err.Error())
		return
	}
	frame := c.frames[s.frame]
	if c.acked != nil {
		number(frame[len(frame)-len(c.batch.raw):], s.number)
	}
	l.sent <- s
	if _, err := l.conn.Write(frame); err != nil {
		l.conn.Close() // makes the reader hand back the sends in flight
	}
}

// postpone counts a refused batch, and holds back later ones for the same partition.
func (c *connection) postpone(s send, why string) {
	if !s.counted {
		c.lane.refuse(why)
		s.counted = true
	}
	c.away[s.frame].Store(true)
	c.wait(s)
}

// wait keeps a send until the leaders were looked up again.
func (c *connection) wait(s send) {
	if len(c.waiting) == 0 {
		c.routes.look()
		c.retry.Reset(retryPause)
	}
	c.waiting = append(c.waiting, s)
}

// again repeats the waiting sends whose leaders were looked up since they were refused. Until a partition
// acknowledges something, it gets only one batch at a time: a new leader that is not ready yet should not
// have to refuse thousands.
func (c *connection) again() {
	list, now := c.waiting, c.routes.view.Load().number
	c.waiting = nil
	tried := make([]bool, len(c.frames))
	for _, s := range list {
		if away := c.away[s.frame].Load(); away && (tried[s.frame] || s.view == now) {
			c.wait(s)
			continue
		}
		tried[s.frame] = true
		c.transmit(s)
	}
}

// hangUp closes the links. Sends without an acknowledgement count as late.
func (c *connection) hangUp() {
	for _, l := range c.links {
		l.close()
	}
	c.readers.Wait()
	close(c.refused)
	for s := range c.refused {
		c.waiting = append(c.waiting, s)
	}
	for _, s := range c.waiting {
		c.lane.missed(s.at, time.Now())
	}
}
