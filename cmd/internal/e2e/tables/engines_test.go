//go:build e2e

package tables

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// expect runs a command of engines.py.
func (s site) expect(t *testing.T, command, table string, rows ...string) {
	t.Helper()
	want := "rows: " + strings.Join(slices.Sorted(slices.Values(rows)), " ")
	if out := s.run(t, "engines.py", command, table); !slices.Contains(strings.Split(out, "\n"), want) {
		t.Errorf("want %q, got:\n%s", want, out)
	}
}

func (l laptop) produce(records ...*kgo.Record) {
	l.Helper()
	producer := e2e.Client(l.T, l.Addrs, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DefaultProduceTopic(topic))
	defer producer.Close()
	l.Must(producer.ProduceSync(e2e.Within(l.T), records...).FirstErr())
}

// TestSparkStream: each commit has files of three nodes. One spans two days, and so has a manifest of its own.
func TestSparkStream(t *testing.T) {
	suite.Require(t, suite.Extended)
	needsSpark(t)
	c := e2e.NewCluster(t, 3, "--object-store", "file://"+t.TempDir())
	c.StartAll(t, "")
	l := laptop{e2e.CommandLine{T: t, Addrs: []string{c.Nodes[0].Addr}}, c.Nodes[0]}
	configs := tableConfigs()
	configs["iceberg.commit.interval.ms"] = new("1000")
	e2e.CreateTopic(t, l.Addrs, topic, 3, 3, configs)
	var values []string
	for range 15 { // enough to merge files and manifests
		records := []*kgo.Record{{Timestamp: time.Now().Add(-24 * time.Hour)}, {}, {Partition: 1}, {Partition: 2}}
		for _, r := range records {
			r.Value = fmt.Append(nil, len(values))
			values = append(values, string(r.Value))
		}
		l.produce(records...)
		l.awaitRows(int64(len(values)))
	}
	s := siteOf(t, l.node)
	s.Reader = "Spark"
	s.expect(t, "stream", topic, values...)

	// After an erasure, a new stream begins at an overwrite snapshot.
	l.Warns("streaming-skip-overwrite-snapshots", "table erase "+topic+" --before 12h --yes")
	l.produce(&kgo.Record{Value: []byte("later")})
	l.awaitRows(int64(len(values)*3/4 + 1))
	s.expect(t, "stream", topic, "later")
}

// TestCurrentState runs the query that `table list` prints, after a rollback of the log has made offsets repeat.
func TestCurrentState(t *testing.T) {
	suite.Require(t, suite.Extended)
	n, scratch := e2e.StartStandalone(t), t.TempDir()
	l := laptop{e2e.CommandLine{T: t, Addrs: []string{n.Addr}}, n}
	schema, earlier := filepath.Join(scratch, "schema.json"), filepath.Join(scratch, "data")
	l.Must(os.WriteFile(schema, []byte(`{"type":"object","properties":{"age":{"type":"integer"},"row rank":{"type":"integer"}}}`), 0o600))
	l.Run("schema register " + topic + "-value " + schema + " --type json")
	e2e.CreateTopic(t, l.Addrs, topic, 2, 1, tableConfigs())
	start := time.Now().Add(-time.Hour)
	set := func(key string, age int, partition int32, second time.Duration) *kgo.Record {
		return &kgo.Record{Key: []byte(key), Value: fmt.Appendf(nil, `{"age":%d,"row rank":7}`, age), Partition: partition,
			Timestamp: start.Add(second * time.Second)}
	}
	const framed = "\x00\x00\x00\x00\x02\x02" // its schema is registered between its two records
	l.produce(set("late", 1, 0, 9), set("late", 2, 0, 1), set("moved", 1, 0, 1), set("moved", 2, 1, 2),
		set("deleted", 1, 0, 1), &kgo.Record{Key: []byte("deleted")}, &kgo.Record{Key: []byte("back")}, set("back", 2, 0, 1),
		set("\xfe", 1, 0, 1), set("\xff", 2, 0, 1), &kgo.Record{Value: []byte(`{"age":1}`)},
		&kgo.Record{Key: []byte("empty"), Value: []byte("{}")}, set(framed, 1, 0, 1))
	l.awaitRows(13)
	l.Must(os.WriteFile(schema, []byte(`"int"`), 0o600))
	l.Run("schema register " + topic + "-key " + schema + " --type avro")
	l.Must(os.WriteFile(schema, []byte(`"long"`), 0o600))
	l.Run("schema register " + topic + "-key " + schema + " --type avro")
	const first, second = "\x00\x00\x00\x00\x02", "\x00\x00\x00\x00\x03" // schema ids
	l.produce(&kgo.Record{Key: []byte(framed)}, set(first+"\x04", 1, 0, 1), set(second+"\x04", 2, 1, 2),
		set(first+"\x06", 1, 0, 1), &kgo.Record{Key: []byte(second + "\x06")})
	// Of these four numbers, two decode alike by chance.
	l.produce(set(first+"\x80\x80\x01", 1, 0, 1), set(second+"\x80\x80\x01", 2, 0, 1),
		&kgo.Record{Key: []byte(first + "abc")}, &kgo.Record{Key: []byte(second + "abc")})
	l.awaitRows(22)
	n.Stopped(t)
	l.Must(os.CopyFS(earlier, os.DirFS(n.Dir)))
	n.Restart(t)
	l.produce(set("repeated", 1, 0, 8), set("repeated", 2, 0, 9))
	l.awaitRows(24)
	n.Stopped(t)
	l.Must(os.RemoveAll(filepath.Join(earlier, "tables")))
	l.Must(os.Rename(filepath.Join(n.Dir, "tables"), filepath.Join(earlier, "tables")))
	n.MoveData(earlier)
	n.Restart(t)
	l.produce(set("repeated", 3, 0, 1))
	l.awaitRows(25)
	for reader, needs := range map[string]func(*testing.T){"DuckDB": needsDuckDB, "Spark": needsSpark} {
		t.Run(reader, func(t *testing.T) {
			needs(t)
			s := siteOf(t, n)
			s.Reader = reader
			s.expect(t, "state", topic, "late=2", "moved=2", "back=2", "fe=1", "ff=2", "empty=None", "repeated=3",
				"2=2", "8192=1", "8192=2")
		})
	}
}

func TestClickHouseReadsARenamedTable(t *testing.T) {
	suite.Require(t, suite.Extended)
	needsPyiceberg(t)
	needsModules(t, ".ci/install extended", "chdb")
	n := e2e.StartStandalone(t)
	l := laptop{e2e.CommandLine{T: t, Addrs: []string{n.Addr}}, n}
	e2e.CreateTopic(t, l.Addrs, "shop.public.Orders", 1, 1, tableConfigs())
	l.Pipe("a\nb\n", "topic produce shop.public.Orders")
	l.awaitRows(2)
	l.Run("topic alter shop.public.Orders --config iceberg.table.name=orders")
	siteOf(t, n).expect(t, "clickhouse", "topics.orders", "a", "b")
}
