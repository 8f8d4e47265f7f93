package registry

import (
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/actors/cluster"
	"chronik/actors/node/budget"
	"chronik/protocol/config"
	"chronik/protocol/schemaapi"
)

const threeYears = 3 * 365 * 500

func newChurnFixture(t *testing.T, memory int, evicts bool) *fixture {
	f := newFixture(t)
	f.node.Budget.Bytes = int64(memory)
	f.node.Config().EvictDeletedSubjects = evicts
	f.node.Config().Access.Authorize = false
	im := *f.node.View.Image()
	im.Levels = map[string]int16{cluster.ChronikVersion: int16(cluster.Level7)}
	f.node.View.Publish(&im)
	return f
}

// churn registers a schema and soft-deletes its subject. It returns the response to the registration.
func (f *fixture) churn(subject string, schema int) schemaapi.Response {
	f.stage.Passed += time.Second
	r := f.do("POST /subjects/%s/versions {<f%d>}", subject, schema)
	f.do("DELETE /subjects/%s", subject)
	return r
}

// TestThreeYearsOfSubjects creates and deletes 500 subjects a day on 1 GiB. The quick suite scales both down.
func TestThreeYearsOfSubjects(t *testing.T) {
	suite.Require(t, suite.Integration)
	scale := suite.Size(t, 500, 1)
	for _, c := range []struct {
		name              string
		names, schemas    int
		permanent, evicts bool
	}{
		{"permanent", threeYears, threeYears, true, false},
		{"same names", 500 / scale, 500 / scale, false, true},
		{"new names", threeYears, 50, false, true},
		{"new schemas", threeYears, threeYears, false, true},
		{"same names with new schemas", 1000 / scale, threeYears, false, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newChurnFixture(t, 1<<30/scale, c.evicts)
			for i := range threeYears / scale {
				subject := fmt.Sprintf("ci-%036d-value", i%c.names)
				expectCode(t, f.churn(subject, i%c.schemas), http.StatusOK)
				if c.permanent {
					expectCode(t, f.do("DELETE /subjects/%s?permanent=true", subject), http.StatusOK)
				}
				f.log = nil
			}
			if used := f.state.meter.Used(); used > f.node.Budget.Schemas()*7/10 {
				t.Errorf("%d bytes are near the limit", used)
			}
		})
	}
}

func TestSoftDeletedSchemasStayByDefault(t *testing.T) {
	f := newChurnFixture(t, 1<<20, false)
	for i := range 100 {
		f.churn(fmt.Sprint("s", i%10), i)
	}
	if r := f.churn("late", 100); !strings.Contains(string(r.Body), config.EvictDeletedSubjects) {
		t.Errorf("the refusal does not name the setting: %s", r.Body)
	}
	expectCode(t, f.do("GET /schemas/ids/1"), http.StatusOK)
	f.node.Config().EvictDeletedSubjects = true
	expectCode(t, f.churn("late", 100), http.StatusOK)
	expectCode(t, f.do("GET /schemas/ids/1"), schemaapi.SchemaNotFound)
}

func TestRecreatedSubjectKeepsItsHistory(t *testing.T) {
	for schema, evicts := range []bool{false, true} {
		f := newChurnFixture(t, 1<<20, evicts)
		f.state.meter.Add("", "", f.node.Budget.Schemas()/4*3)
		f.churn("s", 0)
		expectCode(t, f.churn("s", schema), http.StatusOK)
		expectCode(t, f.do("GET /subjects/s/versions/1?deleted=true"), http.StatusOK)
	}
}

func TestEvictionSparesWhatIsInUse(t *testing.T) {
	f := newChurnFixture(t, 1<<20, true)
	for _, line := range []string{
		"POST /subjects/live/versions {<a>}", "POST /subjects/live/versions {<a b=0>}", "DELETE /subjects/live/versions/1",
		`POST /subjects/referenced/versions {"schema":"{\"type\":\"fixed\",\"name\":\"F\",\"size\":1}"}`,
		`POST /subjects/frozen/versions {<c:F>,"references":[{"name":"F","subject":"referenced","version":1}]}`,
		"DELETE /subjects/frozen", "DELETE /subjects/referenced", `PUT /mode/frozen {"mode":"READONLY"}`,
		"POST /subjects/recent/versions {<d>}", `PUT /config/s0 {"compatibility":"NONE"}`,
	} {
		expectCode(t, f.do("%s", line), http.StatusOK)
	}
	for i := range 100 {
		if i == 90 {
			f.do("DELETE /subjects/recent")
			f.state = f.reload(t)
		}
		expectCode(t, f.churn(fmt.Sprint("s", i), i), http.StatusOK)
	}
	for i := range 5 {
		expectCode(t, f.do("POST /subjects/live/versions {<a e%d=0>}", i), http.StatusOK)
	}
	for _, subject := range []string{"live", "referenced", "frozen", "recent"} {
		expectCode(t, f.do("GET /subjects/%s/versions/1?deleted=true", subject), http.StatusOK)
	}
	if f.state.versions["s0"] != nil || f.state.rows[key{kind: kindConfig, name: "s0"}] != nil {
		t.Error("the oldest subject or its config is left")
	}
	if f.reload(t).meter.Used() != f.state.meter.Used() {
		t.Error("the log gives another state")
	}
}

func TestSubjectOutlivesItsVersionLimit(t *testing.T) {
	for _, c := range []struct {
		schema int
		evicts bool
		want   schemaapi.Code
	}{{0, false, http.StatusOK}, {1, false, schemaapi.NotPermitted}, {1, true, http.StatusOK}} {
		f := newChurnFixture(t, 1<<30, c.evicts)
		f.churn("s", 0)
		for n := range int32(maxVersions) {
			k := key{kindVersion, n + 1, "s"}
			f.state.set(k, &row{key: k, id: 1, deleted: true})
		}
		expectCode(t, f.churn("s", c.schema), c.want)
		expectCode(t, f.do("GET /schemas/ids/1"), http.StatusOK)
	}
}

func TestDeletedIDsFitTheirEstimate(t *testing.T) {
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC() // empties the pools
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	before, s := heap(), newState(&budget.Meter{})
	for id := range int32(100_000) {
		k := key{kindSchema, id, ""}
		s.replay(k, &row{key: k, deleted: true, owner: "User:ci"})
	}
	if grown := heap() - before; grown > s.meter.Used() {
		t.Errorf("%d bytes count as %d", grown, s.meter.Used())
	}
	runtime.KeepAlive(s)
}
