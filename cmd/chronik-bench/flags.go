package main

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/credentials"
	"chronik/cmd/internal/numflag"
)

// options are the options of a run.
type options struct {
	bootstrap, topic      string
	compare               []string
	rounds                int
	partitions, rf        int
	batch, record, keys   int
	codec                 string
	connections, inFlight int
	acks                  int16
	rate                  int
	groups, members       int
	producers, consumers  int
	sync                  bool
	linger                time.Duration
	from                  string
	verify, once          bool
	bytes                 int64
	only                  []int // partitions; nil = all
	warmUp, duration      time.Duration
	pids                  []int
	html                  string
	records               int
	url                   string
	credentials           credentials.Credentials
}

var commonFlags = []cli.Flag{
	&cli.StringFlag{Name: "bootstrap", Aliases: []string{"bootstrap-server"}, Value: "localhost:9092", Usage: "bootstrap brokers, `HOST:PORT[,…]`"},
	&cli.StringFlag{Name: "compare", Usage: "compare two brokers `A,B` instead of --bootstrap: alternates rounds " +
		"and reports the ratios of A to B with their spread"},
	&cli.IntFlag{Name: "rounds", Value: 5, Usage: "run `N` rounds per broker with --compare"},
	&cli.StringFlag{Name: "topic", Value: "bench", Usage: "the topic; it must exist unless --partitions is given"},
	&cli.IntFlag{Name: "partitions", Usage: "create the topic with `N` partitions if it does not exist"},
	&cli.IntFlag{Name: "replication-factor", Value: -1, Usage: "replication factor `N` with --partitions; -1 = the broker's default"},
	&cli.DurationFlag{Name: "warm-up", Value: time.Second, Usage: "warm-up time, not measured"},
	&cli.DurationFlag{Name: "duration", Value: 5 * time.Second, Usage: "measurement time"},
	&cli.IntSliceFlag{Name: "pid", Usage: "the broker's process `ID`, for its CPU time and memory; once per process (A's first with --compare)"},
	&cli.StringFlag{Name: "html", Usage: "write a report with plots to `FILE`"},
}

var (
	rateFlag        = &cli.IntFlag{Name: "rate", Usage: "total sends per second, open loop; 0 = unlimited"}
	recordFlag      = &cli.IntFlag{Name: "record", Value: 1024, Usage: "`BYTES` per record"}
	keysFlag        = &cli.IntFlag{Name: "keys", Usage: "`N` distinct keys; 0 = no keys"}
	codecFlag       = &cli.StringFlag{Name: "codec", Value: "none", Usage: strings.Join(codecNames(), ", ")}
	batchFlag       = &cli.IntFlag{Name: "batch", Value: 16384, Usage: "`BYTES` per batch"}
	acksFlag        = &cli.IntFlag{Name: "acks", Value: -1, Usage: "-1 (all) or 1"}
	verifyFlag      = &cli.BoolFlag{Name: "verify", Usage: "read back what was acknowledged; a record that is missing or altered is an error"}
	connectionsFlag = &cli.IntFlag{Name: "connections", Value: 16}
	inFlightFlag    = &cli.IntFlag{Name: "in-flight", Value: 5, Usage: "requests in flight per connection; not limited with --rate"}

	bytesFlag = &cli.Int64Flag{Name: "bytes", Usage: "stop after about `N` bytes of batches, without a warm-up"}
	onceFlag  = &cli.BoolFlag{Name: "once", Usage: "stop at the end of the partitions, without a warm-up"}
	onlyFlag  = &cli.IntSliceFlag{Name: "only-partition", Usage: "read only partition `N`; may be repeated"}

	produceFlags  = []cli.Flag{batchFlag, recordFlag, keysFlag, codecFlag, connectionsFlag, inFlightFlag, acksFlag, rateFlag, verifyFlag, bytesFlag}
	consumeFlags  = []cli.Flag{&cli.IntFlag{Name: "connections", Value: 16, Usage: "connections per partition leader"}, &cli.StringFlag{Name: "from", Value: "start", Usage: "where to read from: start (wraps around at the end) or end"}, onceFlag, onlyFlag}
	endToEndFlags = []cli.Flag{recordFlag, keysFlag, codecFlag, acksFlag, &cli.IntFlag{Name: "rate", Value: 1000, Usage: "records per second, open loop"}, verifyFlag}
	groupFlags    = []cli.Flag{&cli.IntFlag{Name: "groups", Value: 1, Usage: "`N` groups, each reading the whole " +
		"topic"}, &cli.IntFlag{Name: "members", Value: 1, Usage: "`M` members per group"},
		batchFlag, recordFlag, keysFlag, codecFlag, &cli.IntFlag{Name: "connections", Value: 4, Usage: "of the producer"}, inFlightFlag, acksFlag, rateFlag}
	clientFlags = []cli.Flag{recordFlag, keysFlag, codecFlag, acksFlag, rateFlag,
		&cli.IntFlag{Name: "producers", Value: 1, Usage: "`N` producers, each with its own client"},
		&cli.IntFlag{Name: "consumers", Usage: "`N` consumers without a group, each reading all new records"},
		&cli.BoolFlag{Name: "sync", Usage: "wait for each record's acknowledgement before sending the next"},
		&cli.DurationFlag{Name: "linger", Value: 10 * time.Millisecond, Usage: "how long a batch waits for more records; 0 with --sync"}}
	batchesFlags = []cli.Flag{connectionsFlag, &cli.IntFlag{Name: "record", Value: 200, Usage: "`BYTES` per record"},
		&cli.IntFlag{Name: "records", Value: 100, Usage: "`N` records per batch"},
		&cli.StringFlag{Name: "url", Usage: "post the batches to the REST proxy at `URL`"}}
	commitFlags = []cli.Flag{rateFlag, &cli.IntFlag{Name: "groups", Value: 1, Usage: "`N` groups of one member"}}
)

// parse parses and checks the flags. An error names the flag.
func parse(c *cli.Context) (options, error) {
	if c.Args().Present() {
		return options{}, fmt.Errorf("unexpected argument %q; see chronik-bench %s --help",
			c.Args().First(), c.Command.Name)
	}
	o := options{bootstrap: c.String("bootstrap"), topic: c.String("topic"), rounds: c.Int("rounds"), partitions: c.Int("partitions"), rf: c.Int("replication-factor"),
		batch: c.Int("batch"), record: c.Int("record"), keys: c.Int("keys"), codec: c.String("codec"), connections: c.Int("connections"), inFlight: c.Int("in-flight"),
		acks: int16(c.Int("acks")), rate: c.Int("rate"), groups: c.Int("groups"), members: c.Int("members"), from: c.String("from"), verify: c.Bool("verify"),
		producers: c.Int("producers"), consumers: c.Int("consumers"), sync: c.Bool("sync"), linger: c.Duration("linger"),
		warmUp: c.Duration("warm-up"), duration: c.Duration("duration"), pids: numflag.Ints(c, "pid"), html: c.String("html"),
		records: c.Int("records"), url: c.String("url")}
	has := func(name string) bool {
		return slices.ContainsFunc(c.Command.Flags, func(f cli.Flag) bool { return f.Names()[0] == name })
	}
	for _, n := range []struct {
		name    string
		v, from int
		upTo    int
	}{{"rounds", o.rounds, 1, 1000}, {"partitions", o.partitions, 0, 100_000}, {"batch", o.batch, 64, 100 << 20}, {"record", o.record, 16, 100 << 20}, {"keys", o.keys, 0, 1 << 30},
		{"connections", o.connections, 1, 100_000}, {"in-flight", o.inFlight, 1, 4096}, {"rate", o.rate, 0, 10_000_000}, {"groups", o.groups, 1, 10_000}, {"members", o.members, 1, 10_000},
		{"producers", o.producers, 1, 10_000}, {"consumers", o.consumers, 0, 10_000}, {"records", o.records, 1, 50_000}} {
		if has(n.name) && (n.v < n.from || n.v > n.upTo) {
			return o, fmt.Errorf("--%s %d: must be between %d and %d", n.name, n.v, n.from, n.upTo)
		}
	}
	if has("acks") && o.acks != -1 && o.acks != 1 {
		return o, fmt.Errorf("--acks %d: must be -1 (all) or 1; acks=0 has no response to measure", o.acks)
	}
	if has("codec") && !slices.Contains(codecNames(), o.codec) {
		return o, fmt.Errorf("--codec %q: must be one of %s", o.codec, strings.Join(codecNames(), ", "))
	}
	if has("from") && o.from != "start" && o.from != "end" {
		return o, fmt.Errorf("--from %q: must be start or end", o.from)
	}
	if c.Command.Name == "end-to-end" && o.rate == 0 {
		return o, fmt.Errorf("--rate 0: end-to-end runs in open loop and requires a rate of at least 1")
	}
	if o.linger < 0 || o.linger > time.Minute {
		return o, fmt.Errorf("--linger %v: must be between 0s and 1m", o.linger)
	}
	if o.sync {
		o.linger = 0
	}
	if err := o.parseAmount(c); err != nil {
		return o, err
	}
	if _, _, gone := cpuSeconds(o.pids); gone != 0 {
		return o, fmt.Errorf("--pid: process %d does not exist", gone)
	}
	if o.duration <= 0 {
		return o, fmt.Errorf("--duration %v: must be positive", o.duration)
	}
	if o.warmUp < 0 {
		return o, fmt.Errorf("--warm-up %v: must not be negative", o.warmUp)
	}
	if o.compare = strings.Split(c.String("compare"), ","); !c.IsSet("compare") {
		o.compare = nil
	} else if len(o.compare) != 2 {
		return o, fmt.Errorf("--compare %q: must be two brokers, A,B", c.String("compare"))
	} else if o.partitions == 0 && c.Command.Name != "consume" {
		o.partitions = 16 // each round creates its own topic
	}
	for _, a := range append(strings.Split(o.bootstrap, ","), o.compare...) {
		if _, _, err := net.SplitHostPort(a); err != nil {
			name := "bootstrap"
			if slices.Contains(o.compare, a) {
				name = "compare"
			}
			return o, fmt.Errorf("--%s %q: %w", name, a, err)
		}
	}
	var err error
	o.credentials, err = credentials.FromFlags(c)
	if o.credentials.Servers != "" && !c.IsSet("bootstrap") {
		o.bootstrap = o.credentials.Servers
	}
	addrs := o.compare
	if len(addrs) == 0 {
		addrs = strings.Split(o.bootstrap, ",")
	}
	o.credentials = o.credentials.WithAcceptedPassword(addrs, 5*time.Second)
	return o, err
}
