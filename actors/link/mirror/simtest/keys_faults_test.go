//go:build e2e

package simtest

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// newLevel4Pair returns a pair with a compacted topic. At feature level 4, a restart of the target begins a comparison.
func newLevel4Pair(t *testing.T, partitions int32) *pair {
	limitLevel(t, cluster.Level4)
	return newPair(t, partitions, map[string]string{"cleanup.policy": "compact"})
}

// onComparison shows f the fetches of comparisons. It returns the batches to serve in place of the source's.
func (p *pair) onComparison(f func(asked kmsg.FetchRequestTopicPartition, batches []byte) []byte) {
	var fetch *kmsg.FetchRequest
	var id []byte
	p.source.Net.OnFrame = func(_, _ int, frame []byte) {
		if isComparison(frame) {
			fetch, id = p.parseFetch(frame), bytes.Clone(frame[4:8])
		}
	}
	p.source.Net.Replace = func(frame []byte) []byte {
		if fetch == nil || !bytes.HasPrefix(frame, id) {
			return frame
		}
		resp := &kmsg.FetchResponse{Version: fetch.Version}
		if resp.ReadFrom(frame[5:]) != nil || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
			return frame
		}
		x := &resp.Topics[0].Partitions[0]
		x.RecordBatches, fetch = f(fetch.Topics[0].Partitions[0], x.RecordBatches), nil
		return resp.AppendTo(bytes.Clone(frame[:5]))
	}
}

func (p *pair) awaitEqualKeys() {
	p.t.Helper()
	p.await("equal keys", func() bool { return p.keys() == nil })
}

// beginTransaction writes a record to partition 0, and returns the function that ends its transaction.
func (p *pair) beginTransaction(id, value string) (end func(commit bool)) {
	ask := func(req kmsg.Request) kmsg.Response {
		r, err := p.there.Await("", req)
		if err != nil {
			p.t.Fatal(err)
		}
		return r
	}
	var producer *kmsg.InitProducerIDResponse
	p.await("a producer id", func() bool {
		ask(&kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: id, CoordinatorType: 1})
		producer = ask(&kmsg.InitProducerIDRequest{Version: 2, TransactionalID: &id,
			TransactionTimeoutMillis: 900_000}).(*kmsg.InitProducerIDResponse)
		return producer.ErrorCode == 0
	})
	b := batch.NewBuilder(batch.Params{Transactional: true,
		Producer: &batch.Producer{ID: kafka.ProducerID(producer.ProducerID), Epoch: kafka.ProducerEpoch(producer.ProducerEpoch)}})
	b.Add(kafka.Timestamp(actortest.Epoch.Add(p.Now).UnixMilli()), []byte(value[:1]), []byte(value))
	ask(&kmsg.AddPartitionsToTxnRequest{Version: 3, TransactionalID: id, ProducerID: producer.ProducerID,
		ProducerEpoch: producer.ProducerEpoch, Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: p.topic, Partitions: []int32{0}}}})
	written := ask(&kmsg.ProduceRequest{Version: 8, TransactionID: &id, Acks: -1, TimeoutMillis: 3000, Topics: []kmsg.ProduceRequestTopic{
		{Topic: p.topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: b.Build()}}}}}).(*kmsg.ProduceResponse)
	if x := written.Topics[0].Partitions[0]; x.ErrorCode != 0 {
		p.t.Fatalf("produce: %+v", x)
	}
	return func(commit bool) {
		ask(&kmsg.EndTxnRequest{Version: 3, TransactionalID: id, ProducerID: producer.ProducerID,
			ProducerEpoch: producer.ProducerEpoch, Commit: commit})
	}
}

func TestComparisonAwaitsOpenTransaction(t *testing.T) {
	p := newLevel4Pair(t, 1)
	p.write(0, "a1")
	p.beginTransaction("aborted", "a2")(false)
	end := p.beginTransaction("open", "b1")
	p.link(0)
	p.awaitEqual(0)
	reads := 0
	p.onComparison(func(_ kmsg.FetchRequestTopicPartition, batches []byte) []byte {
		reads++
		if first, _ := batch.ParseHeader(batches); first.BaseOffset == 0 { // the cleaner has removed what was aborted
			second, _ := batch.ParseHeader(batches[first.Size:])
			return append(batches[:first.Size:first.Size], batches[first.Size+second.Size:]...)
		}
		return batches
	})
	p.restart(p.target)
	p.RunFor(90 * time.Second)
	if keys := p.keys(); reads > 5 || keys == nil || !strings.Contains(keys.Error, "transaction is open since offset 3") {
		t.Errorf("%+v after %d reads", keys, reads)
	}
	end(true)
	p.RunFor(3 * time.Second)
	if keys, stored := p.keys(), p.reports()[0].Position.KeysDoubted; keys != nil || stored != 0 {
		t.Errorf("after the commit: %+v, and level 4 has stored %d", keys, stored)
	}
}

func TestFailingComparisonsBackOffAndTakeTurns(t *testing.T) {
	p := newLevel4Pair(t, 3)
	p.fill(3, 1, 10)
	p.link(0)
	p.awaitEqual(0, 1, 2)
	var last, longestPause time.Duration
	p.onComparison(func(asked kmsg.FetchRequestTopicPartition, batches []byte) []byte {
		if last > 0 {
			longestPause = max(longestPause, p.Now-last)
		}
		last = p.Now
		if asked.Partition < 2 {
			batches[len(batches)-1] ^= 1
		}
		return batches
	})
	p.restart(p.target)
	p.RunFor(70 * time.Second)
	if n := p.doubted(); n != 2 {
		t.Errorf("%d partitions are doubted after each has had its turn", n)
	}
	p.RunFor(5 * time.Minute)
	if longestPause < 30*time.Second {
		t.Errorf("the source is read again after %v at most", longestPause)
	}
	p.source.Net.Replace = nil
	p.pause(false)
	p.RunFor(3 * time.Second)
	if n := p.doubted(); n != 0 {
		t.Errorf("%d partitions still wait after link resume", n)
	}
}

// A source may return nothing for a moment, or because its log ends in a gap.
func TestEmptyReadsAreNoDifference(t *testing.T) {
	for name, c := range map[string]struct {
		last     string
		emptyFor time.Duration
	}{"a moment": {"b2", 3 * time.Second}, "a gap": {"b-", time.Hour}} {
		t.Run(name, func(t *testing.T) {
			p := newLevel4Pair(t, 1)
			for _, value := range []string{"a1", "b1", c.last} {
				p.write(0, value)
			}
			p.link(0)
			p.awaitEqual(0)
			var since time.Duration
			p.onComparison(func(asked kmsg.FetchRequestTopicPartition, batches []byte) []byte {
				if since == 0 {
					since = p.Now
				}
				switch h, _ := batch.ParseHeader(batches); {
				case p.Now-since > c.emptyFor:
					return batches
				case asked.FetchOffset == 0:
					return batches[:h.Size]
				}
				return []byte{}
			})
			p.restart(p.target)
			p.awaitEqualKeys()
			if since == 0 {
				t.Error("nothing was compared")
			}
		})
	}
}

func TestComparisonKeepsRateLimit(t *testing.T) {
	const rate = 50_000
	p := newLevel4Pair(t, 1)
	p.fill(1, 10, rate)
	p.link(0)
	p.awaitEqual(0)
	call(p, admincall.LinkUpdate, admincall.LinkUpdateRequest{Name: "l", BytesPerSecond: new(int64(rate))})
	read, began := 0, p.Now
	p.onComparison(func(_ kmsg.FetchRequestTopicPartition, batches []byte) []byte {
		read += len(batches)
		return batches
	})
	p.restart(p.target)
	p.awaitEqualKeys()
	if allowed := rate * (p.Now - began).Seconds(); read == 0 || float64(read) > allowed {
		t.Errorf("%d bytes were read, and %.0f allowed", read, allowed)
	}
}

// A source that compacts within moments would otherwise be compared for ever, and never promoted.
func TestGapInFreshRecordsRaisesNoDoubt(t *testing.T) {
	p := newPair(t, 1, map[string]string{"cleanup.policy": "compact"})
	p.write(0, "a1")
	p.link(0)
	p.awaitEqual(0)
	var version int16
	p.onFetch(func(r *kmsg.FetchRequest) { version = r.Version })
	p.RunFor(2 * time.Second)
	p.failComparisons()
	thinned := false
	p.source.Net.Replace = func(frame []byte) []byte {
		resp := &kmsg.FetchResponse{Version: version}
		if !bytes.Contains(frame, []byte("a-replaced")) || (frame[1] == byte(kmsg.Produce) && frame[3] == 8) || resp.ReadFrom(frame[5:]) != nil {
			return frame
		}
		x := &resp.Topics[0].Partitions[0]
		x.RecordBatches, _ = batch.Filter(x.RecordBatches, 0, func(r *batch.Record) bool { return r.Offset > 1 })
		thinned = true
		return resp.AppendTo(bytes.Clone(frame[:5]))
	}
	p.write(0, "a-replaced", "a3")
	p.await("the copy", func() bool { return p.reports()[0].Position.End == 3 })
	if keys := p.keys(); !thinned || keys != nil {
		t.Errorf("thinned %v: %+v", thinned, keys)
	}
}
