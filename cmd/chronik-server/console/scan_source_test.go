package console

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"chronik/actors/admincall"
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
