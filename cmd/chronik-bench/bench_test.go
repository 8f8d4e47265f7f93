package main

import (
	"encoding/binary"
	"math"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestOpenLoopCountsTheStall stops a broker for a second. All sends that were due meanwhile are delayed, and
// each must count, even if its response comes after the end.
func TestOpenLoopCountsTheStall(t *testing.T) {
	m := newMeter(options{rate: 100, duration: 2 * time.Second})
	m.begin()
	l := m.lane()
	for i := range 200 {
		at := m.from.Add(time.Duration(i) * 10 * time.Millisecond)
		answered := at.Add(time.Millisecond)
		if i >= 100 { // from then on nothing is answered until half a second after the end
			answered = m.until.Add(500 * time.Millisecond)
		}
		l.record(at, answered, 1, 1, 1000)
	}
	l.missed(m.until.Add(-time.Millisecond), m.until.Add(10*time.Second))
	r := m.result()
	if r.Batches != 100 || r.MBPerSec != 0.05 {
		t.Errorf("%d batches, %v MB/s came within the time", r.Batches, r.MBPerSec)
	}
	if r.P99 < 1400 || r.P50 > 520 || r.Max < 10_000 || r.Late != 1 {
		t.Errorf("p50 %v p99 %v max %v, %d late", r.P50, r.P99, r.Max, r.Late)
	}
}

// TestVerifySeesWhatIsWrong checks that --verify detects the record of another send, a foreign record, and an
// altered one.
func TestVerifySeesWhatIsWrong(t *testing.T) {
	o := options{batch: 4096, record: 1024, codec: "none"}
	l := newLedger(o)
	l.add(0, 40, 7)
	value := []byte(marker + "........")
	binary.BigEndian.PutUint64(value[len(marker):], 7)
	for i := len(value); i < 100; i++ {
		value = append(value, byte('a'+i%26))
	}
	check := func(name string, want bool, change func([]byte)) {
		v := append([]byte{}, value...)
		change(v)
		if err := l.compare(&kgo.Record{Offset: 40, Value: v}, 7, l.acked[0]); (err == nil) != want {
			t.Errorf("%s: %v", name, err)
		}
	}
	check("the right one", true, func([]byte) {})
	check("another send's", false, func(v []byte) { binary.BigEndian.PutUint64(v[len(marker):], 8) })
	check("did not send", false, func(v []byte) { v[0]++ })
	check("altered", false, func(v []byte) { v[80] ^= 1 })
}

// TestReadBackInOrder checks that only records of acknowledged batches count, and each of them once.
func TestReadBackInOrder(t *testing.T) {
	a := &awaited{numbers: map[int64]uint64{10: 1, 20: 2, 23: 3}, bases: []int64{10, 20, 23}, records: 3}
	var got []uint64
	for _, offset := range []int64{9, 10, 11, 11, 12, 13, 20, 22, 23, 24, 25, 26} { // 21 is lost
		if n, mine := a.take(offset); mine {
			got = append(got, n)
		}
	}
	if want := []uint64{1, 1, 1, 2, 2, 3, 3, 3}; !slices.Equal(got, want) {
		t.Errorf("%v, wanted %v", got, want)
	}
	l := newLedger(options{batch: 4096, record: 1024, codec: "none"}) // 4 records
	l.add(0, 40, 7)
	l.add(0, 43, 8)
	if _, err := l.readBack(); err == nil || !strings.Contains(err.Error(), "offset 43 was acknowledged twice") {
		t.Error(err)
	}
}

// TestBatches checks that the checksum of a numbered or compressed batch is correct, and that walk counts its
// records.
func TestBatches(t *testing.T) {
	for _, codec := range codecNames() {
		b := buildBatch(options{batch: 16384, record: 1024, codec: codec, keys: 3})
		number(b.raw, 99)
		sum := binary.BigEndian.Uint32(b.raw[17:])
		if seal(b.raw); sum != binary.BigEndian.Uint32(b.raw[17:]) {
			t.Errorf("%s: wrong checksum", codec)
		}
		if compressed := codec != "none"; compressed != (len(b.raw) < 8192) {
			t.Errorf("%s: %d bytes", codec, len(b.raw))
		}
		next, whole := walk(append(append([]byte{}, b.raw...), b.raw[:30]...))
		if next != 16 || whole.records != 16 {
			t.Errorf("%s: %d records to offset %d", codec, whole.records, next)
		}
	}
}

// TestCutOffBatch checks that a fetch counts only whole batches. One that is cut off comes again with the
// next fetch.
func TestCutOffBatch(t *testing.T) {
	raw := buildBatch(options{batch: 16384, record: 1024, codec: "none"}).raw
	m := newMeter(options{duration: time.Minute})
	m.begin()
	f := fetcher{lane: m.lane(), next: map[int32]int64{}}
	p := kmsg.NewFetchResponseTopicPartition()
	p.RecordBatches = slices.Concat(raw, raw, raw[:len(raw)/2])
	topic := kmsg.NewFetchResponseTopic()
	topic.Partitions = append(topic.Partitions, p)
	if err := f.take(m.from, &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{topic}}); err != nil {
		t.Fatal(err)
	}
	if r := m.result(); r.Batches != 2 || math.Round(r.MBPerSec*60*1e6) != float64(2*len(raw)) {
		t.Errorf("%d batches, %.0f bytes of %d", r.Batches, r.MBPerSec*60*1e6, 2*len(raw))
	}
}

// TestSmallBatches checks that a batch has as many records as fit into the requested size, even if that is
// less than the batch's own header.
func TestSmallBatches(t *testing.T) {
	for _, x := range []struct{ batch, record, want int }{{64, 16, 4}, {100, 100, 1}, {100, 1024, 1}, {160, 80, 2}, {1024, 1024, 1}, {16384, 1024, 16}} {
		if b := buildBatch(options{batch: x.batch, record: x.record, codec: "none"}); b.records != x.want {
			t.Errorf("--batch %d --record %d: %d records, wanted %d", x.batch, x.record, b.records, x.want)
		}
	}
}

// TestMedian checks that the median of an even number of rounds is between the two middle ones.
func TestMedian(t *testing.T) {
	for want, ratios := range map[float64][]float64{1: {1.25, 0.75}, 2: {3, 1, 2}} {
		if got := spreadOf(ratios); got.Median != want || got.Min != slices.Min(ratios) || got.Max != slices.Max(ratios) {
			t.Errorf("%v: %+v", ratios, got)
		}
	}
}

// TestComparisonInterrupted checks that a round ends with Ctrl-C, so that its topic can be removed.
func TestComparisonInterrupted(t *testing.T) {
	ends := make(chan os.Signal, 1)
	begun := mode{run: func(options, *meter) (result, error) {
		ends <- os.Interrupt
		select {}
	}}
	if _, err := measureUntil(ends, begun, options{}); err == nil {
		t.Error("it has a result")
	}
}

// TestBrokerEnded checks that no CPU time is reported for a process that ended during the run.
func TestBrokerEnded(t *testing.T) {
	m := newMeter(options{duration: time.Minute, pids: []int{1 << 30}})
	m.begin()
	m.cpuAt.Stop()
	m.cpu0.Store(5000)
	m.lane().record(m.from, time.Now(), 1, 1, 1000)
	if r := m.result(); r.CPUPerGB != 0 {
		t.Errorf("%v CPU seconds per GB", r.CPUPerGB)
	}
}

// TestErrorsNameTheFlag checks that every error about options names the flag.
func TestErrorsNameTheFlag(t *testing.T) {
	for flag, line := range map[string]string{
		"--codec": "produce --codec foo", "--rate": "produce --rate -3", "--bootstrap": "consume --bootstrap-server nowhere", "--compare": "produce --compare a:1",
		"--from": "consume --from here", "--acks": "produce --acks 0", "--groups": "group --groups 0", "--duration": "produce --duration 0s",
		"--producers": "client --producers 0", "--consumers": "client --consumers -1", "--linger": "client --linger -1s",
		"process 1073741824 does not exist": "produce --pid 1073741824 --duration 0s", "unexpected argument": "produce bench", "--pid": "produce --compare a:1,b:1 --pid 1",
	} {
		err := app().Run(append([]string{"chronik-bench"}, strings.Fields(line)...))
		if err == nil || !strings.Contains(err.Error(), flag) {
			t.Errorf("%s: %v", line, err)
		}
	}
}
