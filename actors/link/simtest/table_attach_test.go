//go:build e2e

package simtest

import (
	"fmt"
	"slices"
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

func TestTableFollowsANewMirror(t *testing.T) {
	t.Run("end-drill", func(t *testing.T) {
		a, b := newMirrorSites(t, 1)
		b.enableTable()
		b.beginDrill()
		b.wantRows("first drill")
		a.write("t", "x")
		a.write("t", "y")
		call(b, admincall.LinkEndDrill, admincall.LinkSelection{Name: "l"})
		b.wantOnlyTable("0first 1drill 1x 2y", 1)
	})
	t.Run("deleted mirror", func(t *testing.T) {
		a, b := newMirrorSites(t, 1)
		b.enableTable()
		b.wantRows("first")
		b.deleteTopic("t")
		a.write("t", "x")
		b.wantOnlyTable("0first 1x", 0)
	})
	t.Run("old primary", func(t *testing.T) {
		a, b := newMirrorSites(t, 1)
		a.enableTable()
		b.wantPromoted(admincall.LinkPromoteRequest{Force: true, NoFence: true})
		a.write("t", "uncopied")
		a.wantRows("first uncopied")
		b.write("t", "x")
		a.link()
		call(a, admincall.LinkDemote, admincall.LinkSelection{Name: "l"})
		a.wantOnlyTable("0first 1uncopied 1x", 1)
	})
}

// The metadata list only 100 aborted transactions, and the oldest has the highest producer id.
func TestTableGetsTransactionsThatADrillAborted(t *testing.T) {
	for _, count := range []int{1, 101} {
		t.Run(fmt.Sprint(count), func(t *testing.T) {
			a, b := newMirrorSites(t, 1)
			b.enableTable()
			var producers []*txnProducer
			for i := range count {
				producers = append(producers, a.newTxnProducer(fmt.Sprint(i)))
			}
			want := []string{"0first", fmt.Sprint(2*count+1, "drill")}
			for i, p := range slices.Backward(producers) {
				p.begin("open")
				want = append(want, fmt.Sprint(count-i, "open"))
			}
			b.awaitCopy("t")
			b.beginDrill()
			b.await("the drill's row", func() bool { return b.image().SortedTables()[0].Rows == 2 })
			for _, p := range producers {
				p.commit()
			}
			call(b, admincall.LinkEndDrill, admincall.LinkSelection{Name: "l"})
			slices.Sort(want)
			b.wantOnlyTable(strings.Join(want, " "), int64(2*count+1))
		})
	}
}

// txnProducer writes one transaction to t-0 of a single node.
type txnProducer struct {
	site  *site
	name  string
	id    int64
	epoch int16
}

func (s *site) newTxnProducer(name string) *txnProducer {
	p := &txnProducer{site: s, name: name}
	awaitSuccess(s, &kmsg.FindCoordinatorRequest{Version: 2, CoordinatorKey: name, CoordinatorType: 1},
		func(r *kmsg.FindCoordinatorResponse) int16 { return r.ErrorCode })
	awaitSuccess(s, &kmsg.InitProducerIDRequest{TransactionalID: &name, TransactionTimeoutMillis: 600_000},
		func(r *kmsg.InitProducerIDResponse) int16 {
			p.id, p.epoch = r.ProducerID, r.ProducerEpoch
			return r.ErrorCode
		})
	return p
}

func (p *txnProducer) begin(value string) {
	awaitSuccess(p.site, &kmsg.AddPartitionsToTxnRequest{TransactionalID: p.name, ProducerID: p.id, ProducerEpoch: p.epoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "t", Partitions: []int32{0}}}},
		func(r *kmsg.AddPartitionsToTxnResponse) int16 { return r.Topics[0].Partitions[0].ErrorCode })
	producer := &batch.Producer{ID: kafka.ProducerID(p.id), Epoch: kafka.ProducerEpoch(p.epoch)}
	raw := batch.Build(batch.Params{Producer: producer, Transactional: true},
		[]batch.Record{{Timestamp: kafka.Timestamp(actortest.Epoch.UnixMilli()), Value: []byte(value)}})
	awaitSuccess(p.site, &kmsg.ProduceRequest{Version: 8, TransactionID: &p.name, Acks: -1, TimeoutMillis: 3000,
		Topics: []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: raw}}}}},
		func(r *kmsg.ProduceResponse) int16 { return r.Topics[0].Partitions[0].ErrorCode })
}

func (p *txnProducer) commit() {
	awaitSuccess(p.site, &kmsg.EndTxnRequest{TransactionalID: p.name, ProducerID: p.id, ProducerEpoch: p.epoch, Commit: true},
		func(r *kmsg.EndTxnResponse) int16 { return r.ErrorCode })
}

// awaitSuccess repeats a request until its error code is 0.
func awaitSuccess[R kmsg.Response](s *site, req kmsg.Request, code func(R) int16) {
	s.t.Helper()
	s.await(kmsg.NameForKey(req.Key()), func() bool {
		r, err := s.client.Await("", req)
		return err == nil && code(r.(R)) == 0
	})
}

// wantOnlyTable checks that the cluster has one table, of topic t, with rows such as "0a": an offset and a value.
func (s *site) wantOnlyTable(want string, diverged int64) {
	s.t.Helper()
	table := func() *cluster.Table { return s.image().SortedTables()[0] }
	s.await("the rows "+want, func() bool { return table().Rows >= int64(len(strings.Fields(want))) })
	s.RunFor(2 * time.Second)
	rows, err := actortest.TableRows(s.Objects.At(actortest.ObjectStoreURL), table())
	var got []string
	for _, row := range rows {
		got = append(got, fmt.Sprint(row.Offset, string(row.Value)))
	}
	slices.Sort(got)
	if p := table().Progress; err != nil || strings.Join(got, " ") != want || p.Diverged != diverged || p.Missed != 0 {
		s.t.Fatalf("the table has %q, expected %q; %+v, %v", got, want, p, err)
	}
	if im := s.image(); len(im.Tables) != 1 || table().Topic != im.Topics["t"].StoredAs() {
		s.t.Fatalf("%d tables; %+v", len(im.Tables), table())
	}
}
