//go:build e2e

package links

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/cmd/internal/history"
)

// maxPause is how long a promotion may delay a write.
const maxPause = 5 * time.Second

type migration struct {
	*clusters
	history *history.Recorder
	apps    []*application
}

// moveApplications moves applications one at a time while nodes of both clusters are killed, and promotes under load.
func moveApplications(c *clusters) {
	if out, err := e2e.Run(c, deadline, "", "python3", "-c", "import confluent_kafka"); err != nil {
		e2e.Unavailable(c, "confluent-kafka is not installed: "+out)
	}
	e2e.CreateTopic(c, c.source.Addrs, orders, orderPartitions, -1, nil)
	m := &migration{clusters: c, history: history.NewRecorder()}
	java := m.add("java", startJava)
	librdkafka := m.add("librdkafka", startLibrdkafka)
	franz := m.add("franz-go", startFranz)
	c.createLink("orders", orders)
	c.link("forward orders")
	m.awaitProgress("on Kafka")

	m.move(librdkafka)
	m.move(franz)
	full := len(c.kafka) > 1
	if full { // while one application still writes to Kafka directly
		m.moveWithCommand(librdkafka, c.source, "--to-source")
		m.moveWithCommand(librdkafka, c.target, "--from-source")
		m.killChronik(c.chronik.MetaLeader(c))
		m.killKafka(1)
	}
	m.move(java)
	m.killWhileForwarding(c.chronik.Leader(c, orders, 0), franz)
	m.killKafka(0)

	m.promote()
	for _, k := range c.kafka {
		k.Kill()
	}
	m.awaitProgress("without Kafka")
	if full {
		m.killChronik(c.chronik.Leader(c, orders, 1))
	}
	m.checkHistory()
}

func (m *migration) add(name string, launch func(side, string, int64) instance) *application {
	a := &application{name: name, launch: launch, process: len(m.apps) + 1, history: m.history}
	a.start(m.source)
	m.apps = append(m.apps, a)
	return a
}

// awaitProgress waits until every application has written and read new records in every partition.
func (m *migration) awaitProgress(when string) {
	m.Helper()
	const records = 10 // more than can be acknowledged and not yet printed
	began := time.Now()
	var goal [orderPartitions]int64
	for _, a := range m.apps {
		a.collect(m.T)
		for p := range goal {
			goal[p] = max(goal[p], a.acked[p]+records, a.position[p]+records)
		}
	}
	m.await("progress "+when, func() error {
		for _, a := range m.apps {
			a.collect(m.T)
			for p := range goal {
				if min(a.acked[p], a.position[p]) < goal[p] {
					return fmt.Errorf("%s has written up to %v and read up to %v, want %v", a.name, a.acked, a.position, goal)
				}
			}
		}
		return nil
	})
	m.Logf("progress %s: %v", when, time.Since(began).Round(time.Millisecond))
}

// move restarts an application on Chronik, once the link has copied its last commit.
func (m *migration) move(a *application) {
	a.stop(m.T)
	m.link("status orders --wait 2m")
	var err error
	m.await("new connections to the nodes that were killed", func() error { // a difference is final
		err = m.compareOffsets(a.name)
		if errors.Is(err, io.EOF) {
			return err
		}
		return nil
	})
	m.target.Must(err)
	a.start(m.target)
	m.awaitProgress("after moving " + a.name)
}

// moveWithCommand is for a group that has been active in Chronik, whose offsets the link no longer copies.
func (m *migration) moveWithCommand(a *application, to side, direction string) {
	a.stop(m.T)
	m.link("copy-offsets orders --yes " + a.name + " " + direction)
	a.start(to)
	m.awaitProgress("after moving " + a.name + " with " + direction)
}

func (m *migration) killChronik(n *e2e.Node) {
	n.Kill()
	m.restartChronik(n)
}

// killWhileForwarding kills a node whose forwarded batches wait in Kafka's sockets. Kafka appends them afterwards, and
// the applications send them again through the next leader.
func (m *migration) killWhileForwarding(n *e2e.Node, a *application) {
	for _, k := range m.kafka {
		k.Signal(syscall.SIGSTOP)
	}
	goal := a.current.pending() + 2*orderPartitions
	m.await("unacknowledged records", func() error {
		if got := a.current.pending(); got < goal {
			return fmt.Errorf("%d of %d", got, goal)
		}
		return nil
	})
	n.Kill()
	for _, k := range m.kafka {
		k.Signal(syscall.SIGCONT)
	}
	m.restartChronik(n)
}

func (m *migration) restartChronik(n *e2e.Node) {
	m.awaitProgress(fmt.Sprint("without Chronik's node ", n.ID))
	n.Restart(m)
	m.chronik.AwaitInSync(m, orders)
}

// killKafka kills the source's leader of a partition, and starts it again.
func (m *migration) killKafka(partition int32) {
	id := m.awaitKafkaInSync()[partition].Leader
	k := m.kafka[id-1]
	k.Kill()
	if len(m.kafka) > 1 {
		m.awaitProgress(fmt.Sprint("without Kafka's node ", id))
	}
	k.Launch(m)
	k.Await(m)
	m.awaitKafkaInSync()
	m.awaitProgress(fmt.Sprint("after the restart of Kafka's node ", id))
}

func (m *migration) awaitKafkaInSync() (partitions kadm.PartitionDetails) {
	m.await("Kafka's replicas in sync", func() error {
		topics, err := m.source.admin.ListTopics(e2e.Within(m.T), orders)
		partitions = topics[orders].Partitions
		if slices.ContainsFunc(partitions.Sorted(), func(p kadm.PartitionDetail) bool { return p.Leader < 0 || len(p.ISR) < len(m.kafka) }) {
			return fmt.Errorf("%+v", partitions)
		}
		return cmp.Or(err, topics.Error())
	})
	return partitions
}

// promote measures the slowest acknowledgement during the promotion.
func (m *migration) promote() {
	m.await("the backlog of the last fault to clear", func() error {
		if slowest := m.slowestDuring(func() {}); slices.Max(slowest) > time.Second && suite.Timed(m) {
			return fmt.Errorf("acknowledgements take %v", slowest)
		}
		return nil
	})
	command := "promote orders --yes"
	if !suite.Timed(m) {
		command += " --quiet-period 2s" // the default length, but a slow drain gets more time
	}
	for i, pause := range m.slowestDuring(func() { m.link(command) }) {
		m.Logf("the promotion delayed a write of %s by %v", m.apps[i].name, pause)
		if pause > maxPause && suite.Timed(m) {
			m.Errorf("the pause exceeds %v", maxPause)
		}
	}
	m.link("verify orders")
}

// slowestDuring returns each application's slowest acknowledgement.
func (m *migration) slowestDuring(step func()) (slowest []time.Duration) {
	for _, a := range m.apps {
		a.collect(m.T)
		a.slowest = 0
	}
	step()
	m.awaitProgress("while measuring")
	for _, a := range m.apps {
		slowest = append(slowest, a.slowest)
	}
	return slowest
}

func (m *migration) checkHistory() {
	for _, a := range m.apps {
		a.stop(m.T)
	}
	final, records := map[string][][2]int64{}, e2e.ReadAll(m, m.target.Addrs, orders)
	for _, r := range records {
		value, err := strconv.ParseInt(r.Value, 10, 64)
		m.target.Must(err)
		key := e2e.Key(orders, r.Partition)
		final[key] = append(final[key], [2]int64{r.Offset, value})
	}
	m.history.Add(history.Op{Type: history.OK, F: history.Final, Ops: []history.Mop{{Polled: final}}})
	ops := m.history.Ops()
	m.Logf("%d records, %d operations", len(records), len(ops))
	if found := history.Check(ops); len(found) > 0 {
		m.Errorf("%d anomalies, the first: %+v", len(found), found[:min(len(found), 10)])
	}
}
