//go:build e2e

package admin

import (
	"context"
	"errors"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/node/traffic"
	"chronik/protocol/extension"
)

var threeRacks = []Node{{ID: 1, Rack: "a"}, {ID: 2, Rack: "b"}, {ID: 3, Rack: "c"}}

// leading returns two seconds of a node that leads partitions with two followers in other racks, at a rate for each.
// stored of the followers get their appends through the store.
func leading(partitions int, rate, stored int64) trafficSample {
	before := traffic.TopicReading{Key: 1, Name: "orders", ReplicaRacks: 3}
	after := before
	after.Crossed, after.Unknown = map[string]int64{}, map[string]int64{}
	for range partitions {
		p := traffic.PartitionReading{Remote: 2, Spare: 1}
		if n := len(before.Partitions); n > 0 {
			p.Group = before.Partitions[n-1].Group + 1
		}
		before.Partitions = append(before.Partitions, p)
		p.Direct, p.Stored = 2*rate*(2-stored), 2*rate*stored
		after.Partitions = append(after.Partitions, p)
		after.Crossed["replication"] += p.Direct
		after.Crossed["store"] += p.Stored
	}
	return trafficSample{traffic.Reading{Rack: "a", Monotonic: time.Second, Topics: []traffic.TopicReading{before}},
		traffic.Reading{Rack: "a", Monotonic: 3 * time.Second, Topics: []traffic.TopicReading{after}}}
}

func billOf(t *testing.T, s trafficSample, errs ...error) *Traffic {
	t.Helper()
	result, err := summarizeTraffic(threeRacks, []trafficSample{s, {}, {}}, append(errs, nil, nil, nil), TrafficOptions{Price: 0.02, Top: 2})
	if err != nil {
		t.Fatal(err)
	}
	return result
}

func TestTrafficStoreSavings(t *testing.T) {
	// A megabyte a second costs $51.84 a month. An object a second costs $16.07, with a Put, a Head and two Gets.
	const perMB, perObject = 51.84, 16.0704
	for name, x := range map[string]struct {
		sample        trafficSample
		now, one, all float64
	}{
		"busy":             {leading(4, 1e6, 0), 0, 4*perMB - 4*perObject, 8*perMB - 4*perObject},
		"full objects":     {leading(32, 1<<20, 0), 0, 33.554432*perMB - 8*perObject, 67.108864*perMB - 16*perObject},
		"only all pays":    {leading(2, 1e6, 0), 0, 0, 4*perMB - 4*perObject},
		"a quiet node":     {leading(1, 1e6, 0), 0, 0, 0},
		"slow partitions":  {leading(1000, 16<<10-1, 0), 0, 0, 0},
		"a fast partition": {leading(1, 26e6, 0), 0, 0, 0},
		"already one":      {leading(4, 1e6, 1), 4*perMB - 4*perObject, 0, 4 * perMB},
		"already all":      {leading(4, 1e6, 2), 8*perMB - 4*perObject, 0, 0},
	} {
		r := billOf(t, x.sample)
		got := []float64{r.Store.Dollars, r.Savings[1].Dollars, r.Savings[2].Dollars}
		for i, want := range []float64{x.now, x.one, x.all} {
			if math.Abs(got[i]-want) > 0.01 {
				t.Errorf("%s: now, one and all save %v; figure %d should be %.2f", name, got, i, want)
			}
		}
	}
	newLeader := leading(4, 1e6, 0)
	newLeader.before.Topics[0].Partitions = nil
	if all := billOf(t, newLeader).Savings[2]; all.Rate != 0 {
		t.Errorf("bytes of an earlier term count: %+v", all)
	}
}

func TestTrafficWarnsOfSettingsWithoutEffect(t *testing.T) {
	withModeOne := func(s trafficSample) *Traffic {
		for i := range s.after.Topics[0].Partitions {
			s.after.Topics[0].Partitions[i].Selected = 1
		}
		return billOf(t, s)
	}
	if r := withModeOne(leading(4, 1<<20, 1)); len(r.Warnings) > 0 {
		t.Errorf("while the mode works: %q", r.Warnings)
	}
	r := withModeOne(leading(4, 1<<20, 0))
	if len(r.Warnings) != 1 || !strings.HasPrefix(r.Warnings[0], "4.0 MiB/s go directly") || r.Savings[1].Rate != 0 {
		t.Errorf("during a fallback: %q, and %+v", r.Warnings, r.Savings[1])
	}
	typo := leading(1, 1, 0)
	typo.after.ClientRacks = []string{"A", "b"}
	if r := billOf(t, typo); len(r.Warnings) != 1 || !strings.Contains(r.Warnings[0], `["A"]`) {
		t.Errorf("with a misspelled rack: %q", r.Warnings)
	}
}

func TestTrafficOfClients(t *testing.T) {
	s := leading(1, 1e6, 0)
	topic := &s.after.Topics[0]
	s.before.Topics[0].Crossed = map[string]int64{"fetch": 5e6}
	topic.Crossed["fetch"] = 7e6
	topic.Unknown["fetch"] = 6e6
	topic.Unknown["share-fetch"] = 6e4
	r := billOf(t, s)
	fetch := TrafficRow{Topic: "orders", Kind: "fetch", Crossed: 1e6, Dollars: 51.84, Unknown: 3e6, UnknownDollars: 103.68}
	want := []TrafficRow{fetch, {Topic: "orders", Kind: "replication", Crossed: 2e6, Dollars: 103.68}}
	if !reflect.DeepEqual(r.Topics, want) || r.OmittedRows != 1 || r.Total.Crossed != 3e6 || r.Total.Unknown != 3.03e6 {
		t.Errorf("got %+v", r)
	}
	expect := func(what string, rate float64) {
		t.Helper()
		if got := billOf(t, s).Savings[0]; got.Rate != rate || !got.Estimate {
			t.Errorf("%s: got %+v, want an estimate of %v", what, got, rate)
		}
	}
	expect("a replica in each rack", 3e6)
	s.after.NearbyReads = true
	expect("known consumers already read nearby", 2e6)
	topic.ReplicaRacks = 1
	expect("one replica", 0)
}

func TestTrafficSaysWhatIsMissing(t *testing.T) {
	restarted := leading(1, 1e6, 0)
	restarted.after.Started++
	if r := billOf(t, restarted); r.Total.Crossed != 0 || !reflect.DeepEqual(r.Uncounted, []UncountedNode{{1, errRestarted.Error()}}) {
		t.Errorf("after a restart: %+v", r)
	}
	r := billOf(t, leading(1, 1e6, 0), nil, context.DeadlineExceeded, errNoRack)
	if r.Total.Crossed != 2e6 || len(r.Uncounted) != 2 || !strings.Contains(r.Uncounted[0].Error, "in time") {
		t.Errorf("with one node: %+v", r)
	}
	kafka := extension.NeedsChronik()
	for want, errs := range map[error][]error{kafka: {kafka, kafka, errNodeDown}, kerr.ClusterAuthorizationFailed: {nil, kerr.ClusterAuthorizationFailed, nil}} {
		if _, err := summarizeTraffic(threeRacks, make([]trafficSample, 3), errs, TrafficOptions{}); !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
	for _, price := range []string{"", "-1", "NaN", "Inf", "1e300", "$1"} {
		if _, err := ParseTrafficPrice(price); err == nil {
			t.Errorf("the price %q is accepted", price)
		}
	}
}
