//go:build e2e

package actortest

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// migrant is an idempotent producer of one partition that writes to either cluster, and changes between them at random.
// So it finds any moment at which both are writable. Its value n has the sequence number n.
type migrant struct {
	x         *cutover
	id        int64
	topic     string
	partition int32

	client  *Client
	addr    string
	attempt int
	created int
	copied  int64   // a failover must keep the offsets below it
	offsets []int64 // of the acknowledged values
}

func (m *migrant) value(n int) string { return fmt.Sprint(m.id, "/", n) }

func (m *migrant) write() {
	x := m.x
	if x.stopped {
		return
	}
	x.After(time.Duration(x.Rand.Int64N(int64(4*think))), m.write)
	if m.created-len(m.offsets) >= min(maxFlying, len(m.offsets)+1) { // a new producer may begin at any sequence number
		return
	}
	m.created++
	switch {
	case m.addr == "":
	case x.Rand.IntN(20) == 0:
		m.connect()
	default:
		m.send(m.created - 1)
	}
}

// connect picks a cluster, and sends it everything that is not acknowledged.
func (m *migrant) connect() {
	m.attempt++
	m.addr, m.client = "", m.x.clientOf(m)
	m.x.After(pause, func() {
		m.client.leader(m.topic, m.partition, func(addr string) {
			if addr == "" {
				m.connect()
				return
			}
			m.addr = addr
			for n := len(m.offsets); n < m.created; n++ {
				m.send(n)
			}
		})
	})
}

func (m *migrant) send(n int) {
	x, attempt := m.x, m.attempt
	raw := batch.Build(batch.Params{Producer: &batch.Producer{ID: kafka.ProducerID(m.id), Sequence: kafka.Sequence(n)}},
		[]batch.Record{{Timestamp: kafka.Timestamp(Epoch.UnixMilli() + int64(n)*100), Key: []byte{byte(n % tableKeys)}, Value: []byte(m.value(n))}})
	req := &kmsg.ProduceRequest{Version: 8, Acks: -1, TimeoutMillis: 3000, Topics: []kmsg.ProduceRequestTopic{{Topic: m.topic,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: m.partition, Records: raw}}}}}
	m.client.Ask(m.addr, req, func(r kmsg.Response, err error) {
		if attempt != m.attempt {
			return
		}
		if err != nil {
			m.connect()
			return
		}
		a := r.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
		switch code := kerror.Code(a.ErrorCode); {
		case code == kerror.None:
			m.offsets = append(m.offsets, a.BaseOffset)
		case code.Retriable(), code == kerror.PolicyViolation:
			m.connect()
		case code == kerror.OutOfOrderSequenceNumber && x.stale(m):
			m.connect()
		default:
			x.Fail("%s-%d at %s: value %s: %v", m.topic, m.partition, m.addr, m.value(n), code)
		}
	})
}

// records returns a log's values by offset, and the last value of each key.
func (l Log) records() (values map[int64]string, table map[string]string) {
	values, table = map[int64]string{}, map[string]string{}
	for _, b := range l.Batches {
		for r := range batch.Records(b) {
			values[int64(r.Offset)], table[string(r.Key)] = string(r.Value), string(r.Value)
		}
	}
	return values, table
}

// verify checks that each acknowledged value is in order, and at its offset in one of the logs and nowhere else.
func (m *migrant) verify(logs ...Log) {
	var all []map[int64]string
	for _, log := range logs {
		values, _ := log.records()
		seen := map[string]bool{}
		for _, v := range values {
			if seen[v] {
				m.x.Fail("%s-%d has %s twice", m.topic, m.partition, v)
			}
			seen[v] = true
		}
		all = append(all, values)
	}
	for n, offset := range m.offsets {
		found := false
		for i, values := range all {
			if i > 0 && offset < m.copied {
				break
			}
			found = found || values[offset] == m.value(n) || (values[offset] == "" && m.topic == tableTopic && n+tableKeys < m.created)
		}
		if !found || (n > 0 && offset <= m.offsets[n-1] && len(logs) == 1) {
			m.x.Fail("%s-%d: %s was acknowledged at offset %d, which has %q", m.topic, m.partition, m.value(n), offset, all[0][offset])
		}
	}
}
