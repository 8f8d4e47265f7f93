//go:build e2e

package console

import (
	"context"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors"
	"chronik/actors/node/budget"
	"chronik/protocol/config"
)

func TestReadersShareTheBudget(t *testing.T) {
	t.Parallel()
	for memory, shares := range map[int64]int{128 << 20: 1, 1 << 30: 2, 1 << 40: 2} {
		equal(t, "shares", cap(newReaders(budget.Budget{Bytes: memory}).shares), shares)
	}
	s := &Console{Options: Options{Node: &actors.Node{}}, readers: newReaders(budget.Budget{})}
	first, second := &call{ctx: t.Context(), console: s}, &call{ctx: t.Context(), console: s}
	check(t, first.reserve())
	check(t, second.reserve())
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	equal(t, "a third is refused", (&call{ctx: ended, console: s}).reserve() != nil, true)

	// Both meet a large batch, and neither waits for the other for good.
	held := make(chan int)
	for _, c := range []*call{first, second} {
		go func() {
			_ = c.reserveAll()
			held <- c.shares
			c.finish()
		}()
	}
	equal(t, "shares of each", [2]int{<-held, <-held}, [2]int{2, 2})
}

func TestRecordBeyondTheMemoryIsNamed(t *testing.T) {
	t.Parallel()
	r := startWith(t, config.Settings{}, budget.Budget{Bytes: 128 << 20})
	r.expect(200, "POST /topics", `{"name":"t","partitions":1}`)
	cl := r.client(credential{}, kgo.ProducerBatchMaxBytes(32<<20), kgo.ProducerBatchCompression(kgo.Lz4Compression()))
	for _, size := range []int{1, recordBytes + 1, readBytes + 1, 1} {
		check(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: make([]byte, size)}).FirstErr())
	}
	page := fetch[recordPage](r, "GET /topics/t/records?from=start", "")
	if len(page.Missing) == 0 { // a slow machine has ended the request early
		more := fetch[recordPage](r, "GET /topics/t/records?cursor="+page.Cursor, "")
		page.Records, page.Missing = append(page.Records, more.Records...), more.Missing
	}
	if len(page.Records) != 2 || !strings.Contains(strings.Join(page.Missing, ""), "continue at offset 3") {
		t.Fatalf("%d records, missing %q", len(page.Records), page.Missing)
	}
	r.expect(503, "GET /topics/t/partitions/0/records/2/value", "")
	equal(t, "records after it", len(fetch[recordPage](r, "GET /topics/t/records?from=3", "").Records), 1)
	equal(t, "shares in use", len(r.console.readers.shares), 0)
}

func TestExpressionsStayWithinAShare(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{})
	r.expect(200, "POST /topics", `{"name":"t","partitions":1}`)
	r.expect(200, "POST /topics/t/records", `{"value":"`+strings.Repeat("x", 500_000)+`"}`)
	r.says(200, "GET /topics/t/records?columns=len(value%2Bvalue)", "", `"text":"1000000"`)
	r.says(200, "GET /topics/t/records?columns=len(value"+strings.Repeat("%2Bvalue", 6)+")", "", "too much work")
}
