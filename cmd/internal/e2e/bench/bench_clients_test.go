//go:build e2e

package bench

import (
	"fmt"
	"strings"

	"chronik/cmd/internal/e2e"
)

// clientWorkload is a load that chronik-bench drives at a fixed rate.
type clientWorkload struct {
	name       string
	partitions int32
	command    string
	rate       int     // sends a second
	ofRelease  float64 // the goal: the highest ratio to the last release's CPU time
}

var clientWorkloads = []clientWorkload{
	{name: "20,000 keyed records a second", partitions: 100, command: "client --keys 100000 --record 200", rate: 20_000},
	{name: "20 consumers of 500 records a second", partitions: 16,
		command: "client --keys 100000 --record 1024 --consumers 20", rate: 500},
	{name: "200 synchronous producers, 2,000 records a second", partitions: 16,
		command: "client --sync --producers 200 --record 200", rate: 2000},
	{name: "32 groups, 1,000 commits a second", partitions: 4, command: "commit --groups 32", rate: 1000},
	{name: "100,000 records a second with lz4", partitions: 16, command: "client --record 120 --codec lz4", rate: 100_000},
	{name: "100,000 records a second with zstd", partitions: 16, command: "client --record 120 --codec zstd", rate: 100_000},
}

// arguments returns the mode and the flags of chronik-bench.
func (w clientWorkload) arguments(rate int) (mode string, flags []string) {
	words := strings.Fields(fmt.Sprint(w.command, " --rate ", rate))
	return words[0], words[1:]
}

// keptUp returns an error if the producers or the consumers fell behind, which would change the CPU time per record.
// The margin is for records in flight at the end.
func (w clientWorkload) keptUp(f e2e.Figures) error {
	const margin = 0.95
	if f.RecordsPerSec < margin*float64(w.rate) {
		return fmt.Errorf("the producers did not keep up: they sent %.0f of %d records a second", f.RecordsPerSec, w.rate)
	}
	_, count, ok := strings.Cut(w.command, "--consumers ")
	if !ok {
		return nil
	}
	var consumers float64
	if _, err := fmt.Sscan(count, &consumers); err != nil {
		return err
	}
	if want := consumers * f.RecordsPerSec; f.ConsumedPerSec < margin*want {
		return fmt.Errorf("the consumers did not keep up: they read %.0f of %.0f records a second", f.ConsumedPerSec, want)
	}
	return nil
}

func clientsRow() experiment {
	return pairedRow("clients", 1, "franz-go's producers are idempotent, and linger for 10 ms unless they are synchronous. "+
		"Records are JSON of 200 bytes, of 1 KB for the 20 consumers, and of 120 bytes if they are compressed. The keyed "+
		"records go to 100 partitions, and the others to 16. A commit has 4 offsets. CPU time is the broker's, per "+
		"produced record or commit.", clientWorkloads, sideKafka)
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
