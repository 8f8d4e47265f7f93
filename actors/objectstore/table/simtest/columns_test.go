package simtest

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/protocol/config"
	"chronik/protocol/iceberg/datafile/datafiletest"
	"chronik/protocol/must"
)

// registerField registers a record with the field "a".
func (w fixture) registerField(subject, typ string) int32 {
	w.t.Helper()
	s, err := w.AskRegistry(w.c.Nodes[0], "POST", "/subjects/"+subject+"/versions",
		`{"type":"record","name":"R","fields":[{"name":"a","type":`+typ+`}]}`)
	if err != nil {
		w.t.Fatal(err)
	}
	return s.ID
}

// rowOf produces a value to partition 0, and returns its row.
func (w fixture) rowOf(value []byte) (last datafiletest.Row) {
	w.t.Helper()
	before := w.table().Rows
	w.put(0, string(value))
	w.Await("the row", func() bool { return w.table().Rows > before })
	for _, row := range w.rows() {
		if row.Offset >= last.Offset {
			last = row
		}
	}
	return last
}

func TestTableOfMostlyBadRows(t *testing.T) {
	w := newTable(t, 1)
	id := w.registerField("t-value", `{"type":"int","logicalType":"date"}`)
	write := func(n int, payload string, want bool) {
		t.Helper()
		for range n {
			w.put(0, string(actortest.Framed(id, payload)))
		}
		w.c.RunFor(3 * time.Second)
		w.ExpectCondition(health.TableBadRows, want)
	}
	const good, bad = "\x02", "\xfe\xff\xff\xff\x0f"
	write(30, good, false)
	write(1, bad, false)
	write(25, bad, true)
	if r := w.table().Progress.Quality.Reasons; len(r) != 1 || r[0].Rows != 26 || !strings.HasPrefix(r[0].Text, "column a: ") {
		t.Errorf("%+v", r)
	}
	if problem := w.c.ReportedProblems(health.TableBadRows); strings.Contains(problem, "column a") {
		t.Errorf("the condition shows a column to users without Read: %s", problem)
	}
	write(25, good, false)
	write(25, bad, true)
	for _, skew := range []time.Duration{0, 25 * time.Hour} {
		w.c.Nodes[0].Crash()
		w.c.Nodes[0].Skew = skew
		w.Boot()
		w.c.RunFor(20 * time.Second)
		w.ExpectCondition(health.TableBadRows, skew == 0)
	}
}

func TestTableDecodesByConfig(t *testing.T) {
	w := newTable(t, 1)
	id := w.registerField("t-eu-value", `"string"`)
	if row := w.rowOf(actortest.Framed(id, "\x04AB")); row.SchemaID != 0 || len(row.Value) != 8 {
		t.Errorf("a number: %+v", row)
	}
	if q := w.table().Progress.Quality; q.Bad != 0 || len(q.Reasons) != 1 || !strings.HasPrefix(q.Reasons[0].Text, "not decoded") {
		t.Errorf("%+v", q)
	}
	w.registerField("t-R", `"string"`)
	if row := w.rowOf(actortest.Framed(id, "\x04AB")); row.SchemaID != id || row.Value != nil {
		t.Errorf("a record: %+v", row)
	}
	w.SetConfigs("t", config.TableFormat+"=latest")
	w.put(0, "\x02x")
	w.c.AwaitProblem(t, health.TableStalled, `subject "t-value" has no schema`)
	w.SetConfigs("t", config.TableSubject+"=t-R")
	w.Await("the waiting row", func() bool { return w.table().Rows == 3 })
	if row := w.rowOf([]byte("\x02y")); fmt.Sprint(row.Leaves["a"]) != "[y]" || w.table().Progress.BadRows != 0 {
		t.Errorf("without an id: %+v", row)
	}
}

// TestTableColumnsAreUpgraded: neither this release nor the feature level changes a table's columns, but the config does.
func TestTableColumnsAreUpgraded(t *testing.T) {
	var w fixture
	actortest.AtLevel(cluster.Level5, func() { w = newTable(t, 1) })
	value := actortest.Framed(w.registerField("t-value", `{"type":"long","connect.name":"io.debezium.time.Timestamp"}`), "\x02")
	expect := func(want string) {
		t.Helper()
		l := w.rowOf(value).Leaves
		if got := fmt.Sprint(l["a"], l["a_2"], l["kafka_type"], w.table().Progress.Columns); got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
	}
	expect("[1] [] [] {false  [] 0 [] 0}")
	if q := w.table().Progress.Quality; !reflect.ValueOf(q).IsZero() {
		t.Errorf("level 5 has stored %+v", q)
	}
	w.c.Nodes[0].Crash()
	w.Boot()
	w.AwaitWritable()
	w.command(message.CmdUpdateFeatures, must.JSON(message.UpdateFeatures{Features: []message.UpdateFeature{
		{Name: cluster.ChronikVersion, Level: int16(cluster.Level6), Type: 1}}}))
	w.Await("the raise", func() bool { return w.Newest().AtLeast(cluster.Level6) })
	expect("[1] [] [] {false  [] 0 [] 0}")
	for _, upgrade := range []string{"=true", "=false"} {
		w.SetConfigs("t", config.TableUpgrade+upgrade)
		expect("[1] [1000] [R] {true kafka_diverged [a continues in a_2] 1 [] 0}")
	}
}

// TestTableGetsColumnsFromAllNodes: a round takes only one node's new columns.
func TestTableGetsColumnsFromAllNodes(t *testing.T) {
	w := startCluster(t, 3)
	w.createTable(3, 3)
	w.SetConfigs("t", config.TableEnable+"=false")
	for i, typ := range []string{`"int"`, `"string"`, `"boolean"`} {
		w.put(int32(i), string(actortest.Framed(w.registerField(fmt.Sprint("t-R", i), typ), "\x00")))
	}
	w.SetConfigs("t", config.TableEnable+"=true")
	w.expectRows("0 0 0")
	if p := w.table().Progress; p.Columns.SplitCount != 2 || p.BadRows != 0 {
		t.Errorf("%+v", p)
	}
}
