package datafile

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/schema"
)

const (
	orderAvro = `{"name":"id","type":"string"},{"name":"customer","type":"long"},{"name":"email","type":"string"},
		{"name":"status","type":{"type":"enum","name":"Status","symbols":["NEW","PAID","SENT"]}},
		{"name":"time","type":"long"},{"name":"gift","type":"boolean"},{"name":"note","type":"string"},
		{"name":"address","type":{"type":"record","name":"Address","fields":[
			{"name":"street","type":"string"},{"name":"city","type":"string"},{"name":"zip","type":"int"}]}},
		{"name":"items","type":{"type":"array","items":{"type":"record","name":"Item","fields":[
			{"name":"sku","type":"string"},{"name":"count","type":"int"},{"name":"price","type":"double"}]}}}`
	orderProtobuf = `syntax = "proto3";
		message Order {
			enum Status { NEW = 0; PAID = 1; SENT = 2; }
			message Address { string street = 1; string city = 2; int32 zip = 3; }
			message Item { string sku = 1; int32 count = 2; double price = 3; }
			string id = 1; int64 customer = 2; string email = 3; Status status = 4; int64 time = 5; bool gift = 6;
			string note = 7; Address address = 8; repeated Item items = 9;
		}`
)

// orders returns records whose values have about 200 bytes, and the size of all values.
func orders(b *testing.B, r registry) (records []batch.Record, size int64) {
	g := generator{rand.New(rand.NewPCG(1, 2))}
	words := make([]string, 2000)
	for i := range words {
		for range 3 + g.IntN(7) {
			words[i] += string(rune('a' + g.IntN(26)))
		}
	}
	word := func() string { return pick(g, words...) }
	for i := range 20000 {
		var items []string
		for range 1 + g.IntN(4) {
			items = append(items, fmt.Sprintf(`{"sku":"SKU-%06d","count":%d,"price":%d.%02d}`, g.IntN(50000), 1+g.IntN(5), g.IntN(200), g.IntN(100)))
		}
		now, customer := 1790000000000+int64(i*10+g.IntN(10)), g.IntN(1000000)
		value := r.frame(b, 1, fmt.Sprintf(`{"id":"%016x%016x","customer":%d,"email":"%s.%s@example.com","status":%q,"time":%d,"gift":%t,
			"note":"%s %s %s %s %s","address":{"street":"%d %s Street","city":%q,"zip":%d},"items":[%s]}`,
			g.Uint64(), g.Uint64(), customer, word(), word(), pick(g, "NEW", "PAID", "SENT"), now, g.IntN(9) == 0,
			word(), word(), word(), word(), word(), g.IntN(300), word(), word(), g.IntN(100000), strings.Join(items, ",")))
		records = append(records, batch.Record{Offset: kafka.Offset(i), Timestamp: kafka.Timestamp(now), Key: fmt.Append(nil, customer), Value: value})
		size += int64(len(value))
	}
	return records, size
}

// measure reports the throughput by the CPU time of the process, which includes garbage collection.
func measure(b *testing.B, size int64, run func()) {
	cpuSeconds := func() float64 {
		var u syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
			b.Fatal(err)
		}
		return float64(u.Utime.Nano()+u.Stime.Nano()) / 1e9
	}
	start := cpuSeconds()
	for b.Loop() {
		run()
	}
	b.ReportMetric(float64(size)*float64(b.N)/1e6/(cpuSeconds()-start), "MB/cpu-s")
}

// BenchmarkOrders counts the bytes of the records' values, also for merges.
func BenchmarkOrders(b *testing.B) {
	for _, r := range []registry{{avroRecord(b, orderAvro)}, {parse(b, schema.Protobuf, orderProtobuf)}} {
		records, size := orders(b, r)
		o, _ := r[0].Outline(nil, nil)
		s, _ := Grow(Upgrade(BaseSchema()), &Outline{o, 1})
		write := func(b *testing.B, records []batch.Record) File {
			w := NewWriter(s, r.lookUp, 64<<20)
			for i := range records {
				if err := w.Add(0, &records[i]); err != nil {
					b.Fatal(err)
				}
			}
			f := closeFile(b, w)
			if f.BadRows > 0 {
				b.Fatal("bad rows")
			}
			return f
		}
		b.Run(string(r[0].Type())+"/write", func(b *testing.B) {
			var f File
			measure(b, size, func() { f = write(b, records) })
			b.ReportMetric(float64(size)/float64(len(records)), "B/record")
			b.ReportMetric(float64(f.Stats.Size)/float64(len(records)), "B/row")
		})
		b.Run(string(r[0].Type())+"/one-row", func(b *testing.B) {
			for b.Loop() {
				write(b, records[:1])
			}
		})
		b.Run(string(r[0].Type())+"/merge", func(b *testing.B) {
			var inputs [][]byte
			for part := range slices.Chunk(records, len(records)/10) {
				inputs = append(inputs, write(b, part).Data)
			}
			measure(b, size, func() {
				if _, err := Merge(s, inputs, noPause); err != nil {
					b.Fatal(err)
				}
			})
		})
	}
}
