//go:build e2e

package console

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/node/health"
	"chronik/protocol/config"
)

// poll repeats a condition until it holds.
func poll(t testing.TB, what string, done func() bool) {
	t.Helper()
	for tick, deadline := time.Tick(20*time.Millisecond), time.After(time.Minute); !done(); {
		select {
		case <-tick:
		case <-deadline:
			t.Fatal("timed out waiting for " + what)
		}
	}
}

// TestHistoryKeepsAnHour has a fast and a slow node, whose timers are late by different times.
func TestHistoryKeepsAnHour(t *testing.T) {
	t.Parallel()
	began := time.Unix(1e9, 0)
	end := began.Add(2 * time.Hour)
	var all []period
	for node, latency := range []time.Duration{time.Millisecond, 100 * time.Millisecond} {
		var produces health.Histogram
		h := history{last: reading{at: began}}
		for h.last.at.Before(end) {
			at := h.last.at.Add(h.untilSample() + time.Duration(node)*time.Second)
			for range 90 - 80*node {
				produces.Observe(latency)
			}
			h.add(reading{at: at, bytesIn: uint64(at.Sub(began).Seconds()) * 100, produce: produces.Counts(),
				diskFree: int64(7 - node)})
		}
		all = append(all, h.all(h.last)...)
		h.add(reading{at: end.Add(-30 * time.Minute)})
		equal(t, "periods after the clock was set back", len(h.periods), 180)
	}
	points := merge(all, end)
	equal(t, "points", len(points), 360)
	for i, p := range points {
		if p.TimeMs != end.Add(time.Duration(i-359)*sampleEvery).UnixMilli() || p.BytesIn != 200 || p.DiskFree != 6 ||
			math.Abs(*p.ProduceP50/.001-1) > .25 || math.Abs(*p.ProduceP99/.1-1) > .25 || p.FsyncP50 != nil {
			t.Fatalf("point %d: %+v, quantiles %v and %v", i, p, *p.ProduceP50, *p.ProduceP99)
		}
	}
}

func TestHistoryHasWhatHappenedBeforeAnybodyLooked(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{})
	r.expect(200, "POST /topics", `{"name":"t","partitions":1}`)
	r.expect(200, "POST /topics/t/records", `{"value":{"text":"v"}}`)
	poll(t, "the record in the history", func() bool {
		return slices.ContainsFunc(fetch[historyView](r, "GET /history", "").Points, func(p point) bool {
			return p.BytesIn > 0 && p.ProduceP99 != nil && p.FsyncP50 != nil && p.DiskFree > 0
		})
	})
}

func TestBusiestActorsHaveNames(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{})
	r.expect(200, "POST /topics", `{"name":"t","partitions":3}`)
	cl := r.client(credential{}, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ClientID("writer"),
		kgo.ProducerLinger(0))
	go func() {
		for tick := time.Tick(20 * time.Millisecond); t.Context().Err() == nil; <-tick {
			cl.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Partition: 2})
		}
	}()
	poll(t, "the replica and the connection", func() bool {
		v, names := fetch[actorsView](r, "GET /actors", ""), ""
		for _, a := range v.Actors {
			names += fmt.Sprintf("%s %s %v\n", a.Kind, a.Name, a.PerSecond > 0 && a.Peak > 0)
		}
		return strings.Contains(names, "replica t-2 true") && strings.Contains(names, "connection writer at ") &&
			len(v.Kinds) > 0
	})
}
