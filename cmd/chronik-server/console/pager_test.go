//go:build e2e

package console

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
)

// modelTopic serves a few records with each read, and a few reads to each request.
type modelTopic struct {
	logs                       [][]record
	bounds                     []position
	perRead, perRequest, reads int
}

func (m *modelTopic) spent() bool { return m.reads >= m.perRequest }

func (m *modelTopic) readWindows(windows map[int32]*window, visit visitor) {
	m.reads++
	for _, index := range slices.Sorted(maps.Keys(windows)) {
		w, served := windows[index], 0
		from := w.next
		w.next = w.end
		for i := range m.logs[index] {
			r := &m.logs[index][i]
			if at := int64(r.Offset); at >= from && at < w.end {
				if served == m.perRead || !visit(r) {
					w.next = at
					break
				}
				served++
			}
		}
	}
}

func drawTopic(r *rand.Rand, ordered bool) *modelTopic {
	pick := func(of ...int) int { return of[r.IntN(len(of))] }
	m := &modelTopic{perRead: pick(1, 7, 1000), perRequest: pick(0, 3, 1<<30)}
	gap := 100
	if m.perRequest > 3 {
		gap = 1 << 40
	}
	for index := range int32(pick(1, 2, 5, 26)) {
		at := position{start: int64(pick(0, 1000))}
		at.end = at.start + int64(pick(0, gap))
		var log []record
		now, pace := r.IntN(1000), pick(1, 3, 100)
		for range pick(0, 1, 3, 10, 120) {
			now += r.IntN(pace)
			x := record{partition: index}
			x.Offset, x.Timestamp = kafka.Offset(at.end), kafka.Timestamp(now)
			if !ordered {
				x.Timestamp = kafka.Timestamp(r.IntN(1000) - 1)
			}
			log = append(log, x)
			at.end += int64(pick(1, 1, 1, 2, 2, pick(1, 5, 9, gap)))
		}
		at.next = []int64{at.start, at.end, at.start + r.Int64N(at.end-at.start+1)}[r.IntN(3)]
		m.logs, m.bounds = append(m.logs, log), append(m.bounds, at)
	}
	return m
}

// merged returns all records on one side of the cursors, in the order of paging.
func (m *modelTopic) merged(backward bool) (all []record) {
	var logs [][]record
	for i, log := range m.logs {
		log = slices.DeleteFunc(slices.Clone(log), func(r record) bool { return int64(r.Offset) < m.bounds[i].next != backward })
		if backward {
			slices.Reverse(log)
		}
		logs = append(logs, log)
	}
	for {
		logs = slices.DeleteFunc(logs, func(log []record) bool { return len(log) == 0 })
		if len(logs) == 0 {
			return all
		}
		var ranks []int
		for _, log := range logs {
			ranks = append(ranks, int(log[0].Timestamp)*100+int(log[0].partition))
		}
		i := slices.Index(ranks, slices.Min(ranks))
		if backward {
			i = slices.Index(ranks, slices.Max(ranks))
		}
		all, logs[i] = append(all, logs[i][0]), logs[i][1:]
	}
}

func TestPagesEqualTheModel(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		backward, every := r.IntN(2) == 0, []kafka.Offset{1, 1, 3, 41}[r.IntN(4)]
		value := &blob{Text: new(strings.Repeat("x", []int{1, 1, 100_000}[r.IntN(3)]))}
		m := drawTopic(r, every > 1 || r.IntN(2) == 0)
		var got, want [][2]int64
		all, scanned := m.merged(backward), int64(0)
		for _, x := range all {
			if x.Offset%every == 0 {
				want = append(want, [2]int64{int64(x.partition), int64(x.Offset)})
			}
		}
		for more := true; more; m.reads = 0 {
			p := &pager{source: m, backward: backward, firstWindow: 1 << (seed % 9), show: func(x *record) *recordView {
				if x.Offset%every != 0 {
					return nil
				}
				return &recordView{Partition: x.partition, Offset: int64(x.Offset), TimestampMs: int64(x.Timestamp), Value: value}
			}}
			for i, at := range m.bounds {
				p.add(int32(i), at)
			}
			page, n := p.page()
			if backward {
				slices.Reverse(page)
			}
			for _, v := range page {
				got = append(got, [2]int64{int64(v.Partition), v.Offset})
			}
			before := slices.Clone(m.bounds)
			scanned, more = scanned+n, false
			for i, l := range p.lanes {
				m.bounds[i].next, more = p.cursor(l), more || p.cursor(l) != l.limit
			}
			short := len(page) < pageSize && !m.spent() && len(*value.Text) == 1
			if (more && (short || slices.Equal(before, m.bounds))) || len(page) > pageSize {
				t.Fatalf("seed %d: a page of %d records moves from %v to %v", seed, len(page), before, m.bounds)
			}
		}
		if !slices.Equal(got, want) || scanned != int64(len(all)) {
			t.Fatalf("seed %d: scanned %d of %d\n got %v\nwant %v", seed, scanned, len(all), got, want)
		}
	}
}

func TestPagingASkewedTransactionalTopic(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	r := start(t, config.Settings{Kafka: smallLogs})
	r.expect(200, "POST /topics", `{"name":"t","partitions":26}`)
	cl := r.client(credential{}, kgo.TransactionalID("x"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	var want []string
	for _, txn := range []struct {
		state               string
		records, partitions int
	}{{"committed", 400, 26}, {"aborted", 100, 26}, {"committed", 330, 26}, {"committed", 60, 1}, {"unstable", 10, 2}} {
		var records []*kgo.Record
		for i := range txn.records {
			records = append(records, &kgo.Record{Topic: "t", Partition: int32(i % txn.partitions),
				Timestamp: time.Now().Add(time.Duration(len(want)-1000) * time.Second), Value: fmt.Append(nil, len(want))})
			want = append(want, fmt.Sprint(len(want), txn.state))
		}
		check(t, cl.BeginTransaction())
		check(t, cl.ProduceSync(t.Context(), records...).FirstErr())
		if txn.state != "unstable" {
			check(t, cl.EndTransaction(t.Context(), txn.state == "committed"))
		}
	}
	texts := func(records []recordView) (out []string) {
		for _, v := range records {
			out = append(out, *v.Value.Text+v.Transaction)
		}
		return out
	}
	page := fetch[recordPage](r, "GET /topics/t/records", "")
	got := texts(page.Records)
	for page.Earlier > 0 {
		page = fetch[recordPage](r, "GET /topics/t/records?before="+page.Before, "")
		got = append(texts(page.Records), got...)
	}
	equal(t, "backward", fmt.Sprint(got), fmt.Sprint(want))
	for got = texts(page.Records); page.Remaining > 0; got = append(got, texts(page.Records)...) {
		page = fetch[recordPage](r, "GET /topics/t/records?cursor="+page.Cursor, "")
	}
	equal(t, "forward again", fmt.Sprint(got), fmt.Sprint(want))
	r.expect(400, "GET /topics/t/records?cursor=0:1&before=0:1", "")
}
