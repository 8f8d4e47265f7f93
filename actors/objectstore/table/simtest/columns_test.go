//go:build e2e

package simtest

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest"
	"chronik/actors/cluster"
	"chronik/actors/node/health"
	"chronik/protocol/config"
)

func TestTableOfMostlyBadRows(t *testing.T) {
	w := newTable(t, oneNode)
	id := w.registerField("t-value", `{"type":"int","logicalType":"date"}`)
	write := func(n int, payload string) {
		t.Helper()
		for range n {
			w.put(string(actortest.Framed(id, payload)))
		}
		w.c.RunFor(3 * time.Second)
	}
	const good, bad = "\x02", "\xfe\xff\xff\xff\x0f"
	write(30, good)
	w.expectNotReported(health.TableBadRows)
	write(1, bad)
	w.expectNotReported(health.TableBadRows)
	write(25, bad)
	w.expectReported(health.TableBadRows)
	if r := w.table().Progress.Quality.Reasons; len(r) != 1 || r[0].Rows != 26 || !strings.HasPrefix(r[0].Text, "column a: ") {
		t.Errorf("%+v", r)
	}
	if problem := w.c.ReportedProblems(health.TableBadRows); strings.Contains(problem, "column a") {
		t.Errorf("the condition shows a column to users without Read: %s", problem)
	}
	write(25, good)
	w.expectNotReported(health.TableBadRows)
	write(25, bad)
	w.expectReported(health.TableBadRows)
	for _, skew := range []time.Duration{0, 25 * time.Hour} {
		w.c.Nodes[0].Crash()
		w.c.Nodes[0].Skew = skew
		w.Boot()
		w.c.RunFor(20 * time.Second)
		w.ExpectCondition(health.TableBadRows, skew == 0)
	}
}

func TestTableDecodesByConfig(t *testing.T) {
	w := newTable(t, oneNode)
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
	w.put("\x02x")
	w.awaitProblem(health.TableStalled, `subject "t-value" has no schema`)
	w.SetConfigs("t", config.TableSubject+"=t-R")
	w.Await("the waiting row", func() bool { return w.table().Rows == 3 })
	if row := w.rowOf([]byte("\x02y")); fmt.Sprint(row.Leaves["a"]) != "[y]" || w.table().Progress.BadRows != 0 {
		t.Errorf("without an id: %+v", row)
	}
}

// TestTableColumnsAreUpgraded: neither this release nor the feature level changes a table's columns, but the config does.
func TestTableColumnsAreUpgraded(t *testing.T) {
	w := newTableAtLevel(t, cluster.Level5)
	value := actortest.Framed(w.registerField("t-value", `{"type":"long","connect.name":"io.debezium.time.Timestamp"}`), "\x02")
	type cells struct{ a, a2, kafkaType string }
	expect := func(want cells, columns cluster.TableColumns) {
		t.Helper()
		l := w.rowOf(value).Leaves
		got := cells{a: fmt.Sprint(l["a"]), a2: fmt.Sprint(l["a_2"]), kafkaType: fmt.Sprint(l["kafka_type"])}
		if got != want || !reflect.DeepEqual(w.table().Progress.Columns, columns) {
			t.Fatalf("got %+v and %+v, want %+v and %+v", got, w.table().Progress.Columns, want, columns)
		}
	}
	onlyA := cells{a: "[1]", a2: "[]", kafkaType: "[]"}
	expect(onlyA, cluster.TableColumns{})
	if q := w.table().Progress.Quality; !reflect.ValueOf(q).IsZero() {
		t.Errorf("level 5 has stored %+v", q)
	}
	w.restartAtLevel6()
	w.Await("the raise", func() bool { return w.Newest().AtLeast(cluster.Level6) })
	expect(onlyA, cluster.TableColumns{})
	for _, upgrade := range []string{"=true", "=false"} {
		w.SetConfigs("t", config.TableUpgrade+upgrade)
		expect(cells{a: "[1]", a2: "[1000]", kafkaType: "[R]"},
			cluster.TableColumns{Upgraded: true, Diverged: "kafka_diverged", Splits: []string{"a continues in a_2"}, SplitCount: 1})
	}
}

// TestTableGetsColumnsFromAllNodes: a round takes only one node's new columns.
func TestTableGetsColumnsFromAllNodes(t *testing.T) {
	w := startCluster(t, threeNodes)
	w.createTable(layout{partitions: 3, replicas: 3})
	w.SetConfigs("t", config.TableEnable+"=false")
	for i, typ := range []string{`"int"`, `"string"`, `"boolean"`} {
		w.putInPartition(int32(i), string(actortest.Framed(w.registerField(fmt.Sprint("t-R", i), typ), "\x00")))
	}
	w.SetConfigs("t", config.TableEnable+"=true")
	w.expectRows(byOffset{0: {noRawValue, noRawValue, noRawValue}})
	if p := w.table().Progress; p.Columns.SplitCount != 2 || p.BadRows != 0 {
		t.Errorf("%+v", p)
	}
}
