package main

import (
	"fmt"
	"os"
	"slices"

	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/credentials"
	"chronik/cmd/internal/numflag"
)

func main() {
	if err := app().Run(os.Args); err != nil {
		fmt.Fprintln(os.Stderr, "chronik-bench:", err)
		os.Exit(1)
	}
}

// mode is one command of the program, with its flags.
type mode struct {
	name, usage, examples string
	flags                 []cli.Flag
	run                   func(options, *meter) (result, error)
}

var modes = []mode{
	{"produce", "send prebuilt record batches over plain sockets: the broker is the bottleneck, not the client",
		`chronik-bench produce --partitions 16 --batch 16384 --duration 30s
chronik-bench produce --rate 2000 --batch 1024 --html report.html      # open loop
chronik-bench produce --batch 65536 --bytes 4000000000                 # a fixed amount
chronik-bench produce --verify                                         # and read all of it back
chronik-bench produce --compare localhost:9092,localhost:19092 --rounds 5`, produceFlags, produce},
	{"consume", "fetch a topic over several connections without decoding its records",
		`chronik-bench consume --topic bench --connections 4                    # from the start, again and again
chronik-bench consume --topic bench --once --only-partition 3          # one partition, one pass
chronik-bench consume --topic bench --from end --duration 1m           # what arrives from now on`, consumeFlags, consume},
	{"end-to-end", "produce single records and consume them, measuring latency from scheduled send to receipt",
		`chronik-bench end-to-end --rate 1000 --record 1024
chronik-bench end-to-end --rate 5000 --codec zstd --keys 1000 --verify`, endToEndFlags, endToEnd},
	{"group", "produce batches to a topic while consumer groups read it",
		`chronik-bench group --groups 10 --members 1 --rate 1000 --batch 65536
chronik-bench group --groups 1 --members 8 --partitions 64`, groupFlags, groups},
	{"client", "produce and consume records with franz-go, as an application does",
		`chronik-bench client --partitions 100 --rate 20000 --keys 100000 --record 200
chronik-bench client --rate 2000 --consumers 20
chronik-bench client --producers 200 --sync
chronik-bench client --record 120 --codec zstd`, clientFlags, clients},
	{"batches", "send batches of JSON records and wait for each, with franz-go or through a REST proxy",
		`chronik-bench batches --partitions 16 --records 100 --record 200
chronik-bench batches --url http://localhost:8082 --connections 32`, batchesFlags, batches},
	{"commit", "commit offsets of all partitions in a loop; a commit counts as one record",
		`chronik-bench commit --partitions 4 --groups 32`, commitFlags, commits},
}

func app() *cli.App {
	a := &cli.App{Name: "chronik-bench", Usage: "load generator and benchmark for Kafka brokers",
		Description: "Prints one JSON object. On a terminal a line on stderr says how it goes.\nWith --rate the load is open loop: latencies count from the moment a send was due, whether or not the broker let it go\n(corrected for coordinated omission). Without it the next send waits for a free place in flight.\nWhat a leader refuses because it moved or ended is sent to the next one, and counted."}
	for _, m := range modes {
		a.Commands = append(a.Commands, &cli.Command{Name: m.name, Usage: m.usage, Description: "Examples:\n" + m.examples,
			Flags: numflag.Wrap(slices.Concat(commonFlags, m.flags, credentials.Flags())),
			Action: func(c *cli.Context) error {
				o, err := parse(c)
				if err != nil {
					return err
				}
				if len(o.compare) > 0 {
					return runCompare(m, o)
				}
				r, err := measure(m, o)
				if err != nil {
					return err
				}
				return hand(o, r, []named{{o.bootstrap, []result{r}}})
			}})
	}
	return a
}

// measure creates the topic if requested, and runs the mode once.
func measure(m mode, o options) (result, error) {
	if err := prepare(o); err != nil {
		return result{}, err
	}
	w := newMeter(o)
	stop := w.progress(m.name + " " + o.bootstrap)
	r, err := m.run(o, w)
	stop()
	return r, err
}
