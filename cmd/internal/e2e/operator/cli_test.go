//go:build e2e

package operator

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"
	"go.yaml.in/yaml/v3"

	"chronik/actors/actortest/suite"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/internal/e2e"
)

// escapeText would retitle a terminal, clear it, and reverse what follows.
const escapeText = "x\x1b]0;title\a\x1b[2J\u009b\u202ey"

// onTerminal runs a command on a pseudo-terminal, and types the input.
func onTerminal(c e2e.CommandLine, typed, line string, more ...string) e2e.CommandResult {
	c.Helper()
	e2e.Needs(c, "script")
	command := ""
	for _, a := range append([]string{e2e.Binary(c)}, c.Args(line, more...)...) {
		command += " '" + a + "'"
	}
	r := c.Exec(typed, "script", "-qec", command, "/dev/null")
	r.Stdout = strings.ReplaceAll(r.Stdout, "\r\n", "\n")
	return r
}

func isText(c e2e.CommandLine, what, out string) {
	c.Helper()
	if !utf8.ValidString(out) || strings.ContainsFunc(out,
		func(r rune) bool { return r != '\n' && !unicode.IsGraphic(r) }) {
		c.Errorf("%s printed something other than text: %q", what, out)
	}
}

// portableCommands are the scenarios that must give the same results on Apache Kafka.
func portableCommands(t *testing.T, addrs []string) {
	for name, scenario := range map[string]func(e2e.CommandLine){
		"topics": cliTopics, "records": cliRecords, "configs": cliConfigs, "groups": cliGroups,
		"group types": cliGroupTypes, "transactions": cliTransactions, "terminal": cliTerminal,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			scenario(e2e.CommandLine{T: t, Addrs: addrs})
		})
	}
}

func TestCLI(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	cluster := e2e.StartCluster(t, 3, "--bind-addr", "127.0.0.1", "--override", "group.initial.rebalance.delay.ms=0",
		"--override", "offsets.topic.num.partitions=6", "--override", "transaction.state.log.num.partitions=6")
	t.Run("portable", func(t *testing.T) { portableCommands(t, cluster.Addrs()) })
	c := e2e.CommandLine{T: t, Addrs: cluster.Addrs()}
	for _, format := range []string{"table", "json", "yaml"} {
		isText(c, "group why", c.Run("group why -o "+format, escapeText))
	}
	cliDoctorOnCluster(c, cluster)
}

func TestCLIAgainstKafka(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	k := e2e.StartKafka(t, "512m", "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=2",
		"transaction.state.log.num.partitions=2", "share.coordinator.state.topic.num.partitions=2",
		"transaction.partition.verification.enable=false")
	t.Run("portable", func(t *testing.T) { portableCommands(t, []string{k.Addr}) })
	c := e2e.CommandLine{T: t, Addrs: []string{k.Addr}}
	cliHangingTransaction(c)
	c.Run("topic create unrecorded")
	c.Warns("the cluster does not record resets", "group reset unrecorded --topic unrecorded --to-end --yes")
	for _, line := range []string{"group reset unrecorded --undo", "topic list --deleted", "cluster upgrade"} {
		c.Fails(1, "needs Chronik", line)
	}
}

func cliTopics(c e2e.CommandLine) {
	c.Prints(fmt.Sprintf("created topic orders with 2 partitions and replication factor %d\n", len(c.Addrs)),
		"topic create orders --partitions 2 --config cleanup.policy=compact,delete --replication-factor",
		fmt.Sprint(len(c.Addrs)))
	c.Fails(1, "TOPIC_ALREADY_EXISTS", "topic create orders")
	if got := e2e.Decoded[map[string]any](c, "topic create orders --if-not-exists"); got["created"] != false ||
		got["partition_count"] != 2.0 {
		c.Errorf("--if-not-exists: %v", got)
	}
	c.Fails(1, "INVALID_REPLICATION_FACTOR", "topic create wide --replication-factor 9")
	c.Fails(1, "INVALID_TOPIC", "topic create a/b")
	c.Fails(1, "INVALID_CONFIG", "topic alter orders --config retention.ms=soon")
	for _, command := range []string{"describe", "consume", "produce", "delete -y", "trim --all",
		"alter --config flush.ms=1"} {
		c.Fails(1, `topic "absent" does not exist`, "topic "+command+" absent")
	}
	c.Warns("shorter retention", "topic alter orders --config retention.ms=1d --delete-config cleanup.policy")
	if got := c.Warns("new partition", "topic add-partitions orders 1"); got != "topic orders now has 3 partitions\n" {
		c.Errorf("add-partitions printed %q", got)
	}
	c.Pipe("a\nb\nc\nd\n", "topic produce orders --partition 2")

	c.Fails(1, "offset 5 is beyond the end", "topic trim orders --partition 2 --before-offset 5 --yes")
	c.Fails(2, "add --yes to delete 4 records", "topic trim orders --all")
	c.Run("topic trim orders --all --dry-run --yes")
	c.Run("topic trim orders --partition 2 --before-offset 3 --yes")
	d := e2e.Decoded[admin.TopicDescription](c, "topic describe orders")
	if p := d.Partitions[2]; p.StartOffset != 3 || p.EndOffset != 4 || len(p.Replicas) != len(c.Addrs) ||
		d.SizeBytes <= 0 ||
		len(d.Configs) != 1 || *d.Configs[0].Value != "86400000" {
		c.Errorf("describe: %+v", d)
	}
	c.Prints("d\n", "topic consume orders --to-end")

	listed := func() bool {
		return slices.ContainsFunc(e2e.Decoded[[]admin.Topic](c, "topic list"), func(t admin.Topic) bool {
			return t.Name == "orders"
		})
	}
	c.Fails(2, "add --yes", "topic delete orders")
	c.Fails(1, "does not exist", "topic delete orders zzz --yes")
	if !listed() {
		c.Fatal("the topic was deleted by a command that failed")
	}
	c.Prints("deleted topic orders\n", "topic delete orders --yes")
	if listed() {
		c.Error("the deleted topic is listed")
	}
}

func cliRecords(c e2e.CommandLine) {
	c.Run("topic create source --partitions 2")
	c.Run("topic create copy --partitions 2 --config max.message.bytes=3000000")
	hourAgo := time.Now().Add(-time.Hour)
	var every []byte
	for b := range 256 {
		every = append(every, byte(b))
	}
	written := []*kgo.Record{
		{Value: []byte("old"), Timestamp: hourAgo},
		{Key: every, Value: every, Headers: []kgo.RecordHeader{{Key: "h", Value: every}, {Key: "h"},
			{Value: []byte{}}}},
		{Key: []byte("tombstone")},
		{Key: []byte{}, Value: []byte{}},
		{Partition: 1, Value: []byte("needle\n" + escapeText)},
	}
	cl := c.Client(kgo.DefaultProduceTopic("source"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	c.Must(cl.ProduceSync(e2e.Within(c.T), written...).FirstErr())
	dump := c.Run("topic consume source --to-end -o json")
	isText(c, "consume -o json", dump)
	c.Pipe(dump, "topic produce copy --json")
	reader, copied := c.Client(kgo.ConsumeTopics("copy")), 0
	for copied < len(written) {
		fetches := reader.PollFetches(e2e.Within(c.T))
		c.Must(fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) {
			w := written[int64(4*r.Partition)+r.Offset]
			copied++
			if !reflect.DeepEqual([]any{r.Key, r.Value, r.Timestamp.UnixMilli()},
				[]any{w.Key, w.Value, w.Timestamp.UnixMilli()}) ||
				(len(r.Headers)+len(w.Headers) > 0 && !reflect.DeepEqual(r.Headers, w.Headers)) {
				c.Errorf("copied %+v as %+v", w, r)
			}
		})
	}

	c.Prints("old\n", "topic consume source --partition 0 --from-beginning --max 1")
	c.Prints(string(every)+"\n", "topic consume source --partition 0 --since 10min --max 1")
	c.Prints("old\n", "topic consume source --partition 0 --max 1 --since",
		hourAgo.Add(-time.Minute).Format(time.RFC3339))
	c.Prints("", "topic consume source --to-end --since 2200-01-01")
	c.Prints("\n\n", "topic consume source --partition 0 --offset 2 --to-end")
	c.Prints("needle\n"+escapeText+"\n", "topic consume source --offset -1 --to-end --filter needle")
	c.Fails(1, "has no partition 2", "topic consume source --partition 2")

	c.Run("topic create keyed --partitions 4")
	c.Pipe("a:1\nb:2:\r\na:3", "topic produce keyed --key-separator : --header h=x=y")
	var placed []string
	for line := range strings.Lines(c.Run("topic consume keyed --to-end -o json")) {
		r, err := admin.ParseRecord([]byte(line), false, false)
		c.Must(err)
		if want := kgo.StickyKeyPartitioner(nil).ForTopic("").Partition(&kgo.Record{Key: r.Key},
			4); int(*r.Partition) != want {
			c.Errorf("key %s is in partition %d, want %d", r.Key, *r.Partition, want)
		}
		placed = append(placed, fmt.Sprintf("%s %s %s", r.Key, r.Value, r.Headers))
	}
	slices.Sort(placed)
	if !slices.Equal(placed, []string{"a 1 [{h x=y}]", "a 3 [{h x=y}]", "b 2:\r [{h x=y}]"}) {
		c.Errorf("keyed lines became %q", placed)
	}

	large := strings.Repeat("x", 2<<20) + "\n"
	c.Pipe(large, "topic produce copy --partition 1")
	c.Prints(large, "topic consume copy --partition 1 --offset -1 --to-end")
	for in, want := range map[string]string{
		`{"value":"a"}` + "\n{\n":                         "line 2: invalid record: the JSON is incomplete; write each record on one line, as `jq -c` does; 1 record acknowledged",
		`{"value":"a","partition":7}`:                     "line 1: topic \"source\" has no partition 7",
		`{"value":"` + strings.Repeat("x", 24<<20) + `"}`: "exceeds max.message.bytes",
	} {
		if r := c.Try(in, "topic produce source --json"); r.Code != 1 || !strings.Contains(r.Stderr, want) {
			c.Errorf("got %+v, want %q", r, want)
		}
	}
}

func cliConfigs(c e2e.CommandLine) {
	const key = "log.retention.bytes"
	expect := func(want, line string) {
		c.Helper()
		got := e2e.Decoded[[]admin.Config](c, line)
		if len(got) != 1 || got[0].Name != key || got[0].Source+" "+*got[0].Value != want {
			c.Errorf("%s: %+v, want %s", line, got, want)
		}
	}
	expect("default -1", "cluster config get "+key)
	c.Warns("shorter retention", "cluster config set "+key+"=9000000000")
	expect("cluster 9000000000", "cluster config set "+key+"=9000000000")
	expect("node 9500000000", "cluster config set --node 1 "+key+"=9500000000")
	c.Warns("shorter retention", "cluster config set --node 1 --delete "+key)
	expect("cluster 9000000000", "cluster config set --node 1 --delete "+key)
	expect("cluster 9000000000", fmt.Sprint("cluster config get ", key, " --node ", len(c.Addrs)))
	expect("default -1", "cluster config set --delete "+key)
	c.Fails(1, `unknown config "nothing"`, "cluster config get nothing")
	c.Fails(1, "node 9 is not running", "cluster config get --node 9")
	c.Fails(1, "cannot alter configs", "cluster config set "+key+"=much")
}

func cliTerminal(c e2e.CommandLine) {
	c.Run("topic create shown")
	c.Pipe(escapeText+"\xff\n", "topic produce shown --key", escapeText, "--header", escapeText+"="+escapeText)
	c.Run("topic consume shown --to-end --group", escapeText)
	c.Run("topic consume shown --to-end --group shown-readers")
	member := c.Client(kgo.ConsumerGroup(escapeText), kgo.ConsumeTopics("shown"), kgo.ClientID(escapeText))
	e2e.Eventually(c, time.Minute, "a member", func() error {
		if _, generation := member.GroupMetadata(); generation < 1 {
			return errors.New("not joined")
		}
		return nil
	})
	for _, format := range []string{"table", "json", "yaml"} {
		for _, args := range [][]string{{"topic", "consume", "shown", "--to-end"}, {"group", "list"},
			{"group", "describe", escapeText}} {
			r := onTerminal(c, "", "", append(args, "-o", format)...)
			isText(c, args[1], r.Stdout)
			if r.Code != 0 || !strings.Contains(r.Stdout, "title") {
				c.Errorf("%q: %+v", args, r)
			}
		}
	}
	var record struct{ Key string }
	c.Must(yaml.Unmarshal([]byte(c.Run("topic consume shown --to-end -o yaml")),
		&record))
	if record.Key != escapeText {
		c.Errorf("YAML changed the key to %q", record.Key)
	}
	isText(c, "an error", c.Try("", "group describe", escapeText+"!").Stderr)

	complete := func(words ...string) []string {
		args := slices.Concat(words[:2], c.Args(""), words[2:], []string{"--generate-bash-completion"})
		return strings.Fields(c.Exec("", e2e.Binary(c), args...).Stdout)
	}
	expectWords(c.T, "topics", complete("topic", "delete"), "shown", "shown-readers")
	expectWords(c.T, "groups", complete("group", "describe"), "shown-readers", "shown "+escapeText)
	expectWords(c.T, "--group", complete("topic", "consume", "shown", "--group"), "shown-readers", "shown")
	expectWords(c.T, "--topic", complete("group", "reset", "shown-readers", "--topic"), "shown", "shown-readers")

	split := slices.Concat([]string{"topic", "describe", "--bootstrap-server", "="}, // as bash passes the words
		strings.Fields(strings.Replace(c.Addrs[0], ":", " : ", 1)), []string{"--generate-bash-completion"})
	expectWords(c.T, "bash", strings.Fields(c.Exec("", e2e.Binary(c), split...).Stdout), "shown", "")

	const shorten = "topic alter shown --config retention.ms="
	if r := onTerminal(c, "n\n", shorten+"3h"); r.Code != 1 {
		c.Errorf("a person is not asked: %+v", r)
	}
	if r := onTerminal(c, "n\n", shorten+"3h -o json"); r.Code != 0 {
		c.Errorf("with JSON: %+v", r)
	}
	captured := e2e.Binary(c) + " " + strings.Join(c.Args(shorten+"2h"), " ") + " >/dev/null"
	if r := c.Exec("n\n", "script", "-qec", captured, "/dev/null"); r.Code != 0 {
		c.Errorf("with captured output: %+v", r)
	}

	for _, answer := range []string{"n\n", "\n"} {
		if r := onTerminal(c, answer, "topic delete shown"); r.Code != 1 ||
			!strings.Contains(r.Stdout, `Delete topic "shown"`) {
			c.Errorf("after %q: %+v", answer, r)
		}
	}
	if r := onTerminal(c, "y\n", "topic delete shown"); r.Code != 0 ||
		!strings.Contains(r.Stdout, "deleted topic shown") {
		c.Errorf("after yes: %+v", r)
	}
}

// TestCLIUsage checks what needs no cluster.
func TestCLIUsage(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c := e2e.CommandLine{T: t, Addrs: []string{fmt.Sprint("localhost:", e2e.FreePorts(t, 1)[0])}}
	for line, want := range map[string]string{
		"topic frobnicate":                              "available: create, list",
		"topic create":                                  "chronik-server topic create NAME",
		"topic create t --partitions 0":                 "must be between 1 and",
		"topic create t --replication-factor 65539":     "must be between 1 and 32767",
		"topic create t --config retention.ms":          "use KEY=VALUE",
		"topic list -o xml":                             "use table, json or yaml",
		"topic alter t":                                 "nothing to change",
		"topic trim t --yes":                            "specify one of --all, --before-offset, --before",
		"topic trim t --all=false --yes":                "specify one of",
		"topic consume t --from-beginning --offset 3":   "specify one of",
		"topic consume t --since yesterday":             "invalid time",
		"topic consume t --group g --partition 0":       "cannot be combined",
		"group reset g --to-end --topic t:x":            "invalid partition",
		"transaction abort id --topic t":                "specify either",
		"cluster config set a=1 --delete a":             "both set and deleted",
		"cluster config get --node -2":                  "must be between 0 and",
		"topic produce t --key k --key-separator comma": "cannot be combined",
	} {
		c.Fails(2, want, line)
	}
	c.Fails(1, "cannot reach a cluster", "topic list")
	c.Fails(3, `unknown check "sound"`, "cluster doctor --skip sound")
	c.Fails(3, "unknown option", "cluster doctor --loud=1")
	if r := c.Try("", "cluster doctor"); r.Code != 2 || !strings.HasPrefix(r.Stdout, "CRITICAL") {
		t.Errorf("doctor without a cluster: %+v", r)
	}
	if r := c.Exec("", e2e.Binary(t), "help", "cli"); !strings.HasPrefix(r.Stdout, "# Command line") ||
		strings.Contains(r.Stdout, "<!--") {
		t.Errorf("help cli: %+v", r)
	}
	if r := c.Exec("", e2e.Binary(t), "help", "nothing"); r.Code != 2 || !strings.Contains(r.Stderr, "operations") {
		t.Errorf("help nothing: %+v", r)
	}
	if r := c.Exec("", e2e.Binary(t), "help", "topic"); !strings.Contains(r.Stdout, "add-partitions NAME N") {
		t.Errorf("help topic: %+v", r)
	}
}
