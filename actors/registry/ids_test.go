package registry

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/cluster"
	"chronik/protocol/kafka"
	"chronik/protocol/schemaapi"
)

// registerAt registers a new schema at a time after skipEpoch, and returns its id.
func (f *fixture) registerAt(t *testing.T, at time.Duration) int32 {
	t.Helper()
	f.stage.Passed += skipEpoch.Add(at).Sub(f.node.Env.Clock.Now())
	f.node.View.Confirm(f.stage.Monotonic())
	r := f.do("POST /subjects/s%d/versions {<f%[1]d>}", len(f.log))
	expectCode(t, r, http.StatusOK)
	var s schemaapi.Schema
	_ = json.Unmarshal(r.Body, &s)
	return s.ID
}

const year = 365 * 24 * time.Hour

func TestOnePointRestoredTwice(t *testing.T) {
	for stored := range 2 { // the point may be older than the first schema
		f := newFixture(t)
		now := 10 * year
		highest := int32(0)
		for range stored {
			highest = f.registerAt(t, now)
		}
		point := slices.Clip(f.log)
		for range 3 {
			f.log, f.losses = point, metadataLoss
			f.state = f.reload(t)
			first, second := f.registerAt(t, now), f.registerAt(t, now+time.Second*30)
			if first <= highest || second != first+1 {
				t.Fatalf("ids %d and %d follow %d", first, second, highest)
			}
			now, highest = now+time.Minute, second
		}
	}
}

func TestSkipPassesRowsThatOutliveTheirCounter(t *testing.T) {
	for _, survivor := range []kind{kindSchema, kindVersion} {
		f := newFixture(t)
		expectCode(t, f.do(`PUT /schemas/next-id {"id":900000000}`), http.StatusOK)
		kept := f.registerAt(t, 10*year)
		f.log = slices.DeleteFunc(f.log, func(c change) bool { return c.key.kind != survivor })
		f.state, f.losses = f.reload(t), 1
		f.log = nil // for a new name
		if id := f.registerAt(t, 10*year); id <= kept+lossIDs {
			t.Errorf("id %d follows %d", id, kept)
		}
	}
}

func TestIDsOutlastRecoveries(t *testing.T) {
	f, im := newFixture(t), &cluster.Image{}
	for i := range 150 {
		im.NextProducer += cluster.LossProducers
		f.losses = lossCount(im, kafka.LeaderEpoch((i+1)*100*cluster.LossTerms))
		f.registerAt(t, 10*year)
		f.state = f.reload(t)
	}
	f.losses++
	f.registerAt(t, 200*year) // a wrong clock
}

func TestLookUpByIDSearchesContexts(t *testing.T) {
	f := newFixture(t)
	expect := func(path, want string, cached bool) {
		t.Helper()
		r := f.run(parseLine("root", "GET "+path))
		if !strings.Contains(string(r.body), want) || len(r.Readers) > 0 != cached {
			t.Errorf("%s: %s with readers %v; want %s", path, r.body, r.Readers, want)
		}
	}
	f.do("POST /subjects/:.c:s/versions {<far>}")
	expect("/schemas/ids/1?subject=s", "far", false)
	expect("/schemas/ids/1", "40403", false)
	expectCode(t, f.run(parseLine("owner", "GET /schemas/ids/1?subject=s")).response(), schemaapi.SchemaNotFound)
	f.do("POST /subjects/other/versions {<near>}")
	expect("/schemas/ids/1?subject=s", "far", false)
	expect("/schemas/ids/1?subject=unknown", "near", false)
	expect("/schemas/ids/1?subject=:.:s", "near", true)
	expect("/contexts/.d/schemas/ids/1?subject=s", "40403", false)
	f.do("POST /subjects/s/versions {<near>}")
	expect("/schemas/ids/1?subject=s", "near", true)
}
