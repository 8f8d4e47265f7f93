//go:build e2e

package simtest

import (
	"bytes"
	"encoding/binary"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest"
	"chronik/actors/api/admincall"
	"chronik/actors/message"
)

// slowTier has the source answer like Kafka with a slow tier: a read that is not done in time returns nothing.
// timeout gets the fetch's wait. Only one connection may fetch.
func (p *pair) slowTier(bytesPerSecond int, timeout func(wait time.Duration) time.Duration) {
	var fetch *kmsg.FetchRequest
	p.onFetch(func(r *kmsg.FetchRequest) { fetch = r })
	p.source.Net.Replace = func(frame []byte) []byte {
		if fetch == nil || !bytes.Contains(frame, []byte("xxxxxxxx")) {
			return frame
		}
		resp := &kmsg.FetchResponse{Version: fetch.Version}
		if err := resp.ReadFrom(frame[5:]); err != nil {
			p.t.Fatal(err)
		}
		x := &resp.Topics[0].Partitions[0]
		takes := time.Duration(len(x.RecordBatches)) * time.Second / time.Duration(bytesPerSecond)
		if takes > timeout(time.Duration(fetch.MaxWaitMillis)*time.Millisecond) {
			x.RecordBatches = []byte{}
		}
		return resp.AppendTo(bytes.Clone(frame[:5]))
	}
}

func fixedTimeout(time.Duration) time.Duration   { return 500 * time.Millisecond }
func fetchWait(wait time.Duration) time.Duration { return wait }

func TestCopiesSlowTier(t *testing.T) {
	for name, c := range map[string]struct {
		bytesPerSecond int
		timeout        func(time.Duration) time.Duration
	}{"remote.fetch.max.wait.ms": {200_000, fixedTimeout}, "the fetch's wait": {50_000, fetchWait}} {
		t.Run(name, func(t *testing.T) {
			p := newPair(t, 1, nil)
			p.fill(1, 30, 20_000)
			p.slowTier(c.bytesPerSecond, c.timeout)
			p.linkAsKafka()
			p.await("the copy", func() bool { return len(p.reports()) == 1 && p.reports()[0].Position.End == 30 })
			p.pause(true)
			for reads := 1; ; reads++ {
				chunk, err := actortest.AwaitCall(p.here, admincall.LinkRead, message.LinkReadRequest{Topic: "t"})
				if err != nil || reads > 6 {
					t.Fatalf("verification gets nothing in %d reads: %v", reads, err)
				}
				if len(chunk.Sums) > 0 {
					break
				}
			}
		})
	}
}

func TestStallNamesItsCause(t *testing.T) {
	for cause, tiered := range map[string]bool{"tiered storage": true, "corrupt": false} {
		p := newPair(t, 1, nil)
		p.write(0, strings.Repeat("x", 1000))
		p.slowTier(1, fixedTimeout)
		onFetch := p.source.Net.OnFrame
		p.source.Net.OnFrame = func(from, to int, frame []byte) {
			onFetch(from, to, frame)
			// The first local offset is the end.
			if i := bytes.LastIndex(frame, binary.BigEndian.AppendUint64(nil, 1<<64-4)); tiered && i >= 0 && frame[1] == byte(kmsg.ListOffsets) {
				frame[i+7] = 0xff
			}
		}
		p.linkAsKafka()
		p.RunFor(30 * time.Second)
		p.await("a report", func() bool { return p.reports()[0].Problem != "" })
		if problem := p.reports()[0].Problem; !strings.Contains(problem, cause) {
			t.Errorf("%q, want %q", problem, cause)
		}
	}
}
