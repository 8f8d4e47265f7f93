//go:build e2e

package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/actors/objectstore"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
)

const (
	figureConverted = "MB per CPU second"
	figureShrunk    = "bytes of Parquet per byte"
	figureFiles     = "data files"
	figureDuration  = "seconds"
	figureErased    = "seconds to erase a key"
	figureEraseRead = "share of the table read to erase it"
)

// tableLoadMB is what producers send per second beside a table. One core cannot convert the 50 MB of uploadRow.
const tableLoadMB = 30

func tablesRow() experiment {
	e := experiment{name: "tables",
		setup: func(r *turnRun) {
			r.use(e2e.StartTiered(r.t, e2e.StartS3(r.t)))
			r.warmUp()
		},
		method: "Values of about 200 bytes have 7 fields with varied numbers and words; without a schema they are JSON. " +
			"A backlog is 60 MB of uncompressed batches in 4 partitions, and CPU time is the whole node's. " +
			"Producers send 30 MB/s of Avro in batches of 50 KB to 4 partitions for 5.5 s, and the table commits every second. " +
			"One node serves all turns."}
	for _, format := range []orderFormat{avroOrders, protobufOrders, jsonOrders, plainOrders} {
		turn := benchTurn{format.name, sideChronik, func(r *turnRun) {
			o := newOrderTopic(r, format, 4)
			o.fill(r.run.bytes(0.06))
			o.convert()
		}}
		perCPU := turn.line(figureConverted)
		if format.name == avroOrders.name || format.name == protobufOrders.name {
			perCPU = perCPU.atLeast(30)
		}
		e.turns = append(e.turns, turn)
		e.lines = append(e.lines, perCPU, turn.line(figureRate), turn.line(figureShrunk))
	}
	beside, alone := producersTurn("beside a table", true), producersTurn("no table", false)
	e.turns = append(e.turns, beside, alone)
	e.lines = append(e.lines,
		benchLine{what: "From the end of the load until the table has every row, s", ours: ownFigure(beside.name, figureDuration)},
		benchLine{what: "Producers' p99 at 30 MB/s, ms", ours: ownFigure(beside.name, figureP99)}.
			against(alone.name, alone).atMost(3))
	return e
}

func producersTurn(name string, withTable bool) benchTurn {
	return benchTurn{name, sideChronik, func(r *turnRun) {
		o := newOrderTopic(r, avroOrders, 4)
		if withTable { // the first commits, which add the columns, are not what is measured
			o.fill(1)
			o.enableTable()
			o.awaitRows()
		}
		r.awaitIdle()
		r.record(figureP99, o.stream(tableLoadMB, r.seconds(5)))
		if withTable {
			ended := time.Now()
			o.awaitRows()
			r.record(figureDuration, time.Since(ended).Seconds())
		}
	}}
}

func tableBacklogRow() experiment {
	const memory = 1 << 30
	turn := benchTurn{"10 GB with 1 GiB of memory", sideChronik, func(r *turnRun) {
		s3 := e2e.StartS3(r.t)
		n := e2e.StandaloneIn(r.t, filepath.Join(r.t.TempDir(), "data"), "--object-store", s3.URL("tables"))
		n.Env, n.Before = s3.Env(), memoryLimit(r.t, memory)
		n.Restart(r.t)
		r.use(n)
		e2e.AwaitSeries(r.t, n, fmt.Sprint("chronik_memory_budget_bytes ", memory))
		o := newOrderTopic(r, avroOrders, 16)
		o.sendTombstone("ada")
		o.fill(r.run.bytes(10))
		r.record(figureDuration, o.convert().Seconds())
		o.erase("ada")
		r.record(figureMemory, float64(e2e.ProcField(r.t, n.Cmd.Process.Pid, "status", `VmHWM:\s+(\d+) kB`)<<10)/1e6)
		r.record(figureFiles, float64(o.table().Files))
	}}
	return experiment{name: "table-backlog", optional: true, once: true, turns: []benchTurn{turn},
		method: "The same Avro records in 16 partitions. A cgroup limits the node's memory, including its page cache. " +
			"The time ends when the table has every row. Then `table erase` removes a key that has one row; " +
			"its reads include those of merges meanwhile. Memory is the peak since the node started.",
		lines: []benchLine{turn.line(figureDuration), turn.line(figureConverted), turn.line(figureMemory), turn.line(figureFiles),
			turn.line(figureErased), turn.line(figureEraseRead)}}
}

func (o *orderTopic) sendTombstone(key string) {
	b := batch.NewBuilder(batch.Params{})
	b.Add(kafka.Timestamp(time.Now().UnixMilli()), []byte(key), nil)
	o.send(0, b.Build(), 1)
}

// erase records what it costs to erase a key that has one row.
func (o *orderTopic) erase(key string) {
	const downloaded = `chronik_object_store_bytes_total{operation="get"}`
	r := o.turn
	cli := e2e.CommandLine{T: r.t, Addrs: []string{r.broker.addr}}
	before := e2e.Metric(r.t, r.nodes[0], downloaded)
	began := time.Now()
	result := cli.Try("", "table erase --yes", o.name, "--key", key)
	r.record(figureErased, time.Since(began).Seconds())
	table := o.table()
	if result.Code != 0 || table.Rows != o.records.Load()-1 {
		r.t.Fatalf("%d of %d rows are left after %+v", table.Rows, o.records.Load(), result)
	}
	r.record(figureEraseRead, float64(e2e.Metric(r.t, r.nodes[0], downloaded)-before)/float64(table.SizeBytes))
}

// convert enables the table, records what the backlog cost, and returns how long it took.
func (o *orderTopic) convert() (took time.Duration) {
	r, pid := o.turn, o.turn.broker.pids[0]
	r.awaitIdle()
	var cpu int64
	r.profile("", 1+int(min(o.megabytes()/50, 20)), func() {
		began, before := time.Now(), e2e.CPU(r.t, pid)
		o.enableTable()
		o.awaitRows()
		took, cpu = time.Since(began), e2e.CPU(r.t, pid)-before
	})
	r.record(figureConverted, o.megabytes()/(float64(max(cpu, 1))/100))
	r.record(figureRate, o.megabytes()/took.Seconds())
	r.record(figureShrunk, float64(o.table().SizeBytes)/float64(o.bytes.Load()))

	// A value with an unknown schema would be stored raw, which is faster.
	loaded, err := r.nodes[0].Get("/iceberg/v1/namespaces/topics/tables/" + o.name)
	if typed := strings.Contains(loaded, `"customer"`); err != nil || typed != (o.format.schema.Text != "") {
		r.t.Fatalf("the table has the wrong columns: %v\n%.2000s", err, loaded)
	}
	return took
}

func (o *orderTopic) enableTable() {
	o.turn.broker.admin(o.turn.t, func(ctx context.Context, a *kadm.Client) (answers, error) {
		altered, err := a.AlterTopicConfigs(ctx, []kadm.AlterConfig{
			{Name: config.TableEnable, Value: new("true")}, {Name: config.TableInterval, Value: new("1000")}}, o.name)
		if err == nil {
			err = altered[0].Err
		}
		return kadm.ListedOffsets{}, err
	})
}

// awaitRows waits for a valid row per record. It asks seldom, since the answers cost the node's CPU.
func (o *orderTopic) awaitRows() {
	t := o.turn.t
	for rows, changed := int64(0), time.Now(); rows != o.records.Load(); {
		objectstore.Goroutines{}.Sleep(t.Context(), 50*time.Millisecond)
		table := o.table()
		if table.Rows != rows {
			rows, changed = table.Rows, time.Now()
		}
		if table.BadRows > 0 || rows > o.records.Load() || time.Since(changed) > 5*time.Minute {
			t.Fatalf("for %d records, the table is %+v", o.records.Load(), table)
		}
	}
}

// memoryLimit creates a cgroup, and returns the Node.Before that starts a node in it: a node reads its limit only once.
// The test is skipped without the right to do that.
func memoryLimit(t *testing.T, bytes int) []string {
	parent := "/sys/fs/cgroup"
	limit := "memory.max"
	swap := "memory.swap.max"
	if v1 := regexp.MustCompile(`:memory:(.*)`).FindStringSubmatch(e2e.ReadText(t, "/proc/self/cgroup")); v1 != nil {
		parent = filepath.Join(parent, "memory", v1[1])
		limit = "memory.limit_in_bytes"
		swap = "memory.swappiness"
	}
	group, err := os.MkdirTemp(parent, "chronik-bench-")
	if err != nil {
		t.Skipf("cannot create a cgroup; run as root: %v", err)
	}
	t.Cleanup(func() {
		if err := os.Remove(group); err != nil {
			t.Error(err)
		}
	})
	if err := os.WriteFile(filepath.Join(group, limit), fmt.Append(nil, bytes), 0); err != nil {
		t.Skipf("cannot limit memory; enable the memory controller in %s: %v", parent, err)
	}
	// A kernel without swap lacks the file, and refuses to create it.
	if err := os.WriteFile(filepath.Join(group, swap), []byte("0"), 0); err != nil && !errors.Is(err, os.ErrPermission) {
		t.Fatal(err)
	}
	return []string{"sh", "-c", `echo $$ >"$0" && exec "$@"`, filepath.Join(group, "cgroup.procs")}
}
