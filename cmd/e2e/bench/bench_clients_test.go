package bench

import (
	"fmt"
	"strings"
	"time"

	"chronik/cmd/e2e"
)

// clientWorkload is a load that chronik-bench drives with franz-go.
type clientWorkload struct {
	name       string
	partitions int32
	command    string
	goal       float64 // the highest ratio to the baseline's CPU time
}

var clientWorkloads = []clientWorkload{
	{"20,000 keyed records a second, 100 partitions", 100, "client --rate 20000 --keys 100000 --record 200", 0.4},
	{"20 consumers of one topic", 16, "client --rate 2000 --keys 100000 --record 1024 --consumers 20", 0.4},
	{"200 synchronous producers", 16, "client --sync --producers 200 --record 200", 0.5},
	{"32 groups that commit in a loop", 4, "commit --groups 32", 0.5},
	{"120-byte records with lz4", 16, "client --record 120 --codec lz4", 0.6},
	{"120-byte records with zstd", 16, "client --record 120 --codec zstd", 0.8},
}

func (w clientWorkload) newTopic(r *turnRun) string {
	topic := fmt.Sprint("clients-", time.Now().UnixNano())
	r.create(topic, w.partitions, nil)
	return topic
}

func (w clientWorkload) run(r *turnRun, topic string, seconds int) e2e.Figures {
	words := strings.Fields(w.command)
	return r.timed(words[0], topic, seconds, words[1:]...)
}

// checkConsumers fails if they fell behind, which would lower the CPU time per produced record. The margin is for
// records in flight at the end.
func (w clientWorkload) checkConsumers(f e2e.Figures) error {
	_, count, ok := strings.Cut(w.command, "--consumers ")
	if !ok {
		return nil
	}
	var consumers float64
	if _, err := fmt.Sscan(count, &consumers); err != nil {
		return err
	}
	if want := consumers * f.RecordsPerSec; f.ConsumedPerSec < 0.95*want {
		return fmt.Errorf("the consumers did not keep up: they read %.0f of %.0f records a second", f.ConsumedPerSec, want)
	}
	return nil
}

func clientsRow() experiment {
	e := experiment{name: "clients", setup: (*turnRun).startWarm,
		method: "2 s with franz-go: idempotent producers, which linger for 10 ms unless they are synchronous. " +
			"Records are JSON of 200 bytes; the 20 consumers each read 2,000 keyed records of 1 KB a second. " +
			"A commit has 4 offsets. CPU time is the broker's, per produced record or commit. One node serves all turns."}
	for _, w := range clientWorkloads {
		turn := benchTurn{w.name, sideChronik, func(r *turnRun) {
			if r.side == sideKafka {
				r.start()
			}
			f := w.run(r, w.newTopic(r), 2)
			if err := w.checkConsumers(f); err != nil {
				r.t.Fatal(err)
			}
			r.record(figureCPUEach, f.CPUPerRecord)
			r.record(figureCount, f.RecordsPerSec)
		}}
		e.turns = append(e.turns, turn, turn.on(sideKafka))
		e.lines = append(e.lines, turn.line(figureCPUEach).againstKafka().atMost(w.goal))
		if !strings.Contains(w.command, "--rate") {
			e.lines = append(e.lines, turn.line(figureCount).againstKafka())
		}
	}
	return e
}

func syncProducerRow() experiment {
	turn := benchTurn{"one synchronous producer", sideChronik, func(r *turnRun) {
		r.startWarm()
		r.create(benchTopic, 16, nil)
		r.record(figureP50, r.timed("client", benchTopic, 2, "--sync", "--record", "200").P50)
	}}
	disk := benchTurn{"4 KiB writes", sideDisk, func(r *turnRun) {
		ms, err := syncLatencies(r.run.dir, 1000)
		if err != nil {
			r.t.Fatal(err)
		}
		r.record(figureP50, e2e.Median(ms))
	}}
	durable := turn.line(figureP50).against("Kafka plus a bare sync", turn.on(sideKafka)).atMost(1)
	durable.plus = sampleKey{disk.name, disk.side, figureP50}
	return experiment{name: "latency", turns: []benchTurn{turn, disk, turn.on(sideKafka)},
		method: "2 s of 200-byte records with franz-go. A bare sync overwrites 4 KiB with `O_DIRECT` and calls `fdatasync`.",
		lines:  []benchLine{turn.line(figureP50).againstKafka(), durable}}
}
