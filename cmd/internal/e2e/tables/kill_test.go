//go:build e2e

package tables

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest"
	"chronik/actors/actortest/suite"
	"chronik/actors/cluster"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/iceberg/datafile/datafiletest"
	"chronik/protocol/kafka"
	"chronik/protocol/must"
)

const (
	partitions     = 3
	perTransaction = 2 * partitions // records
)

// TestKillNineWhileFilling kills nodes as they write a table's files, while transactions commit and abort and the
// schema grows. The rows must equal the records of a read_committed consumer.
func TestKillNineWhileFilling(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	kills, random := suite.Count(t, 2, 24), rand.New(rand.NewPCG(suite.Seed(t), 0))
	s3 := e2e.StartS3(t)
	c := e2e.NewCluster(t, 3, "--object-store", s3.URL("lake"))
	killer := &killer{s3: s3, killed: make(chan *e2e.Node, 1)}
	for _, n := range c.Nodes {
		n.Env = killer.proxyFor(t, n).Env()
	}
	c.StartAll(t, "")
	e2e.CreateTopic(t, c.Addrs(), topic, partitions, 3, tableConfigs())

	load := startOrders(t, c)
	// A stored metadata file is a version that its coordinator has not committed.
	moments := []moment{{".metadata.json", true}, {".parquet", true}, {".metadata.json", false}, {".avro", true}}
	for i := range kills {
		load.addField(t, c.Nodes[random.IntN(len(c.Nodes))])
		awaitMoreRows(t, c)
		n := killer.killAt(t, moments[i%len(moments)])
		if i == 0 || random.IntN(2) == 0 {
			awaitMoreRows(t, c)
		}
		n.Restart(t)
	}

	records := committedRecords(t, c, load.finish(t))
	var rows []datafiletest.Row
	e2e.Eventually(t, 2*time.Minute, "the table to catch up", func() error {
		table, err := listTable(t, c.Addrs())
		if err != nil || table.Lag != 0 {
			return cmp.Or(err, fmt.Errorf("%+v", table))
		}
		rows, err = readRows(t, c, s3, table)
		return err
	})
	for i := range min(len(rows), len(records)) {
		if got, want := describeRow(rows[i]), describeRecord(records[i]); got != want {
			t.Fatalf("row %d is\n%s, want\n%s", i, got, want)
		}
	}
	if len(rows) != len(records) || load.aborted.Load() == 0 {
		t.Fatalf("%d rows of %d records, and %d aborts", len(rows), len(records), load.aborted.Load())
	}
	t.Logf("%d rows after %d kills and %d aborts", len(rows), kills, load.aborted.Load())
}

// moment is the upload of a kind of file, which the store has or has not received.
type moment struct {
	suffix string
	stored bool
}

// killer kills the node that first reaches a moment, before it gets the store's response.
type killer struct {
	s3     *e2e.S3
	next   atomic.Pointer[moment]
	killed chan *e2e.Node
}

func (k *killer) proxyFor(t *testing.T, n *e2e.Node) *e2e.S3Proxy {
	proxy := k.s3.Proxy(t)
	proxy.Observe.Store(new(func(r *http.Request) {
		m := k.next.Load()
		if m == nil || r.Method != http.MethodPut || !strings.HasSuffix(r.URL.Path, m.suffix) || !k.next.CompareAndSwap(m, nil) {
			return
		}
		if m.stored {
			out := r.Clone(t.Context())
			out.RequestURI, out.URL.Scheme, out.URL.Host = "", "http", strings.TrimPrefix(k.s3.Endpoint, "http://")
			if response, err := e2e.Web.Do(out); err != nil || response.Body.Close() != nil || response.StatusCode != http.StatusOK {
				t.Errorf("storing %s: %v, %v", r.URL.Path, response, err)
			}
		}
		n.Kill()
		k.killed <- n
		panic(http.ErrAbortHandler)
	}))
	return proxy
}

func (k *killer) killAt(t *testing.T, m moment) *e2e.Node {
	t.Helper()
	k.next.Store(&m)
	return receive(t, "an upload of "+m.suffix, k.killed)
}

func receive[T any](t *testing.T, what string, from <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-from:
	case <-time.After(3 * time.Minute):
		t.Fatal("timed out waiting for", what)
	}
	return v
}

func awaitMoreRows(t *testing.T, c *e2e.Cluster) {
	t.Helper()
	first := int64(-1)
	e2e.Eventually(t, 2*time.Minute, "more rows", func() error {
		table, err := listTable(t, c.Addrs())
		switch {
		case err != nil:
			return err
		case first < 0:
			first = table.Rows
		case table.Rows > first:
			return nil
		}
		return fmt.Errorf("%+v", table)
	})
}

// orders runs transactions, and aborts every third. Values are Avro records of longs: f0, f1 and so on.
type orders struct {
	versions atomic.Pointer[[]int32] // schema ids; version i has i+1 fields
	aborted  atomic.Int64
	ending   atomic.Bool
	last     chan int
}

func startOrders(t *testing.T, c *e2e.Cluster) *orders {
	o := &orders{last: make(chan int, 1)}
	o.versions.Store(&[]int32{})
	o.addField(t, c.Nodes[0])
	open := func() *kgo.Client {
		return e2e.Client(t, c.Addrs(), kgo.TransactionalID("orders"), kgo.DefaultProduceTopic(topic),
			kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(10*time.Millisecond))
	}
	var running sync.WaitGroup
	running.Go(func() {
		cl := open()
		defer func() { cl.Close() }()
		for i := 0; t.Context().Err() == nil; i++ {
			last := o.ending.Load()
			switch err := o.transact(t.Context(), cl, i, last); {
			case err != nil: // the next producer aborts whatever is open
				cl.Close()
				cl = open()
			case last:
				o.last <- i
				return
			}
		}
	})
	t.Cleanup(running.Wait)
	return o
}

func (o *orders) transact(ctx context.Context, cl *kgo.Client, number int, last bool) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	var records []*kgo.Record
	versions := *o.versions.Load()
	for i := range perTransaction {
		version := len(versions) - 1
		if i%2 == 1 { // some producers upgrade late
			version = number % len(versions)
		}
		value := binary.BigEndian.AppendUint32([]byte{0}, uint32(versions[version]))
		for field := range version + 1 {
			value = binary.AppendVarint(value, int64(1000*number+100*i+field))
		}
		records = append(records, &kgo.Record{Partition: int32(i % partitions), Key: fmt.Append(nil, number, i), Value: value})
	}
	if err := cl.BeginTransaction(); err != nil {
		return err
	}
	if err := cl.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	if number%3 == 2 && !last {
		o.aborted.Add(1)
		return cl.EndTransaction(ctx, kgo.TryAbort)
	}
	return cl.EndTransaction(ctx, kgo.TryCommit)
}

func (o *orders) addField(t *testing.T, n *e2e.Node) {
	t.Helper()
	versions := *o.versions.Load()
	var fields []string
	for i := range len(versions) + 1 {
		fields = append(fields, fmt.Sprintf(`{"name": "f%d", "type": "long", "default": 0}`, i))
	}
	body := must.JSON(map[string]string{"schema": `{"type": "record", "name": "Order", "fields": [` + strings.Join(fields, ",") + "]}"})
	var id int32
	e2e.Eventually(t, time.Minute, "a new schema", func() error {
		registered, err := decode[struct{ ID int32 }](e2e.Web.Post("http://"+n.MetricsAddr()+"/registry/subjects/"+topic+"-value/versions",
			"application/json", bytes.NewReader(body)))
		id = registered.ID
		return err
	})
	o.versions.Store(new(append(slices.Clone(versions), id)))
}

// finish returns the number of a last committed transaction. None is open after it.
func (o *orders) finish(t *testing.T) int {
	t.Helper()
	o.ending.Store(true)
	return receive(t, "the last transaction", o.last)
}

// committedRecords returns what a read_committed consumer gets up to the last transaction, by partition and offset.
func committedRecords(t *testing.T, c *e2e.Cluster, last int) (records []*kgo.Record) {
	t.Helper()
	cl := e2e.CommandLine{T: t, Addrs: c.Addrs()}.Client(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for left := perTransaction; left > 0; {
		cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			records = append(records, r)
			if bytes.HasPrefix(r.Key, fmt.Appendf(nil, "%d ", last)) {
				left--
			}
		})
		if ctx.Err() != nil {
			t.Fatalf("the last transaction is not among %d records", len(records))
		}
	}
	slices.SortStableFunc(records, func(a, b *kgo.Record) int { return cmp.Compare(a.Partition, b.Partition) })
	return records
}

func readRows(t *testing.T, c *e2e.Cluster, s3 *e2e.S3, table listed) ([]datafiletest.Row, error) {
	current, err := loadTable(c.Nodes[0])
	if err != nil {
		return nil, err
	}
	topics, err := kadm.NewClient(e2e.CommandLine{T: t, Addrs: c.Addrs()}.Client()).ListTopics(t.Context(), topic)
	if err != nil {
		return nil, err
	}
	return actortest.TableRows(s3.Open(t, s3.URL("lake")), &cluster.Table{Topic: kafka.TopicID(topics[topic].ID),
		Generation: table.Generation, Metadata: path.Base(current.File), Rows: table.Rows})
}

const description = "partition %d, offset %d, timestamp %d, key %q, schema %d, fields %v, error %q"

func describeRecord(r *kgo.Record) string {
	fields := map[string]int64{}
	for rest := r.Value[5:]; len(rest) > 0; {
		n, size := binary.Varint(rest)
		fields[fmt.Sprint("f", len(fields))] = n
		rest = rest[size:]
	}
	return fmt.Sprintf(description, r.Partition, r.Offset, r.Timestamp.UnixMilli(), r.Key, binary.BigEndian.Uint32(r.Value[1:]), fields, "")
}

func describeRow(r datafiletest.Row) string {
	fields := map[string]int64{}
	for name, values := range r.Leaves {
		if !strings.HasPrefix(name, "kafka_") && !values[0].IsNull() {
			fields[name] = values[0].Int64()
		}
	}
	return fmt.Sprintf(description, r.Partition, r.Offset, r.Timestamp, r.Key, r.SchemaID, fields, r.Error)
}
