package e2e

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// StartWordCount starts testdata/java/WordCount.java, which counts the words of topic lines into topic counts.
func StartWordCount(t testing.TB, brokers, state string, settings ...string) *Process {
	t.Helper()
	return StartProgram(t, "WordCount", append([]string{brokers, state, "lines", "counts"}, settings...)...)
}

// AwaitCounts reads topic "counts" with read_committed until every word reaches its wanted count. Each word's counts
// must run 1, 2, 3, …, which shows that nothing was counted twice or skipped, and that no aborted count was read.
func AwaitCounts(t testing.TB, addrs []string, want map[string]int, timeout time.Duration) {
	t.Helper()
	cl := Client(t, addrs, kgo.ConsumeTopics("counts"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer cl.Close()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	got := map[string]int{}
	left := 0
	bad := 0
	for _, n := range want {
		left += n
	}
	for left > 0 && ctx.Err() == nil {
		cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			w := string(r.Key)
			got[w]++
			left--
			if string(r.Value) != fmt.Sprint(got[w]) && bad < 10 {
				bad++
				t.Errorf("%s of partition %d at %d is %s, after %d counts of it", w, r.Partition, r.Offset, r.Value, got[w]-1)
			}
		})
	}
	for w, n := range want {
		if got[w] != n {
			t.Errorf("%s was counted %d times, not %d", w, got[w], n)
		}
	}
}
