//go:build e2e

package console

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/api/admincall"
	"chronik/cmd/chronik-server/admin"
	"chronik/protocol/config"
	"chronik/protocol/extension"
)

func TestAGapNeedsProof(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{})
	r.expect(200, "POST /topics", `{"name":"t","partitions":1,"configs":{"cleanup.policy":"compact"}}`)
	r.expect(200, "POST /topics/t/records", `{"key":"k","value":"v"}`)
	c := r.call(credential{})
	m, err := c.admin.Metadata(t.Context(), "t")
	check(t, err)
	s := c.bounds(m.Topics["t"], []int32{0})
	s.skipGap(0) // as after empty responses from a leader that is short of memory
	equal(t, "position, failed", fmt.Sprint(s.parts[0].next, s.parts[0].failed), "0 true")
	for offset, empty := range []bool{false, true} {
		tail, err := extension.Do(t.Context(), r.client(credential{}), admincall.LogTail,
			admincall.LogTailRequest{Topic: "t", Offset: int64(offset)})
		check(t, err)
		equal(t, "tail", tail, admincall.LogTailResponse{Empty: empty, HighWatermark: 1})
	}

	c.admin = admin.New(r.client(credential{}, kgo.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		return lostTail{conn}, err
	})))
	for _, end := range []int64{5, 9, 12} {
		s.parts[0] = &position{next: 1, end: end}
		s.skipGap(0)
		equal(t, "position after a proven gap", *s.parts[0], position{next: min(end, 9), end: end})
	}
}

func TestCostlyRecordsEndARead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &recordQuery{ctx: t.Context()}
		visit := timeSliced(func(*record) bool {
			began := time.Now()
			<-time.After(maxEvaluation / 2)
			return q.charge(began)
		}, decodeTime)
		var taken []bool
		for _, partition := range []int32{0, 0, 1, 1, 2} {
			taken = append(taken, visit(&record{partition: partition}))
		}
		equal(t, "taken, status", fmt.Sprint(taken, statusOf(q.err)), "[true false true false false] 400")
	})
}

func TestCursorCoversAddedPartitions(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{})
	r.expect(200, "POST /topics", `{"name":"t","partitions":1}`)
	r.expect(200, "POST /topics/t/records", `{"value":"old"}`)
	first := fetch[recordPage](r, "GET /topics/t/records", "")
	_, err := kadm.NewClient(r.client(credential{})).CreatePartitions(t.Context(), 1, "t")
	check(t, err)
	r.console.clients.closeAll() // with their cached metadata
	r.expect(200, "POST /topics/t/records", `{"partition":1,"value":"new"}`)
	for query, want := range map[string]int{"cursor=" + first.Cursor: 1, "before=" + first.Before: 0,
		fmt.Sprint("cursor=0:1,1:", int64(unknownEnd)): 0} {
		equal(t, query, len(fetch[recordPage](r, "GET /topics/t/records?"+query, "").Records), want)
	}
}

// lostTail makes log-tail report the offsets from 1 up to 9 as lost. Compaction cannot: it keeps the last record.
type lostTail struct{ net.Conn }

func (c lostTail) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	copy(b, bytes.ReplaceAll(b[:n], []byte(`"high_watermark":1`), []byte(`"high_watermark":9`)))
	return n, err
}
