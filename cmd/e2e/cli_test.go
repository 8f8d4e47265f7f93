package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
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
)

// escapeText would retitle a terminal, clear it, and reverse what follows.
const escapeText = "x\x1b]0;title\a\x1b[2J\u009b\u202ey"

// commandLine runs chronik-server against one cluster.
type commandLine struct {
	*testing.T
	addrs []string
}

type commandResult struct {
	stdout, stderr string
	code           int
}

func (c commandLine) exec(in, program string, args ...string) commandResult {
	c.Helper()
	ctx, cancel := context.WithTimeout(c.Context(), allow(c, 2*time.Minute))
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	var stdout, stderr strings.Builder
	cmd.Env, cmd.SysProcAttr = append(environ(), "SHELL=/bin/sh"), dieWithParent()
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(in), &stdout, &stderr
	if err := cmd.Run(); cmd.ProcessState == nil {
		c.Fatal(err)
	}
	return commandResult{stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()}
}

// args splits a command line at spaces, and adds more arguments unchanged.
func (c commandLine) args(line string, more ...string) []string {
	return slices.Concat(strings.Fields(line), more, []string{"--bootstrap-server", strings.Join(c.addrs, ",")})
}

func (c commandLine) try(in, line string, more ...string) commandResult {
	c.Helper()
	return c.exec(in, Binary(c), c.args(line, more...)...)
}

// pipe runs a command that must succeed, and returns its standard output.
func (c commandLine) pipe(in, line string, more ...string) string {
	c.Helper()
	r := c.try(in, line, more...)
	if r.code != 0 || declaration.ReplaceAllString(r.stderr, "") != "" {
		c.Fatalf("%s %q: %+v", line, more, r)
	}
	return r.stdout
}

func (c commandLine) run(line string, more ...string) string {
	c.Helper()
	return c.pipe("", line, more...)
}

func (c commandLine) prints(want, line string, more ...string) {
	c.Helper()
	if got := c.run(line, more...); got != want {
		c.Errorf("%s %q printed %q, want %q", line, more, got, want)
	}
}

func (c commandLine) fails(code int, message, line string, more ...string) {
	c.Helper()
	if r := c.try("", line, more...); r.code != code || !strings.Contains(r.stderr, message) {
		c.Errorf("%s %q: %+v; want exit code %d and %q", line, more, r, code, message)
	}
}

// onTerminal runs a command on a pseudo-terminal, and types the input.
func (c commandLine) onTerminal(typed, line string, more ...string) commandResult {
	c.Helper()
	needs(c, "script")
	command := ""
	for _, a := range append([]string{Binary(c)}, c.args(line, more...)...) {
		command += " '" + a + "'"
	}
	r := c.exec(typed, "script", "-qec", command, "/dev/null")
	r.stdout = strings.ReplaceAll(r.stdout, "\r\n", "\n")
	return r
}

func (c commandLine) isText(what, out string) {
	c.Helper()
	if !utf8.ValidString(out) || strings.ContainsFunc(out,
		func(r rune) bool { return r != '\n' && !unicode.IsGraphic(r) }) {
		c.Errorf("%s printed something other than text: %q", what, out)
	}
}

// decoded returns the JSON output of a command.
func decoded[T any](c commandLine, line string, more ...string) (result T) {
	c.Helper()
	if err := json.Unmarshal([]byte(c.run(line+" -o json", more...)), &result); err != nil {
		c.Fatalf("%s: %v", line, err)
	}
	return result
}

func (c commandLine) client(opts ...kgo.Opt) *kgo.Client {
	cl := client(c, c.addrs, opts...)
	c.Cleanup(cl.Close)
	return cl
}

func (c commandLine) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

// portableCommands are the scenarios that must give the same results on Apache Kafka.
func portableCommands(t *testing.T, addrs []string) {
	for name, scenario := range map[string]func(commandLine){
		"topics": cliTopics, "records": cliRecords, "configs": cliConfigs, "groups": cliGroups,
		"group types": cliGroupTypes, "transactions": cliTransactions, "terminal": cliTerminal,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			scenario(commandLine{t, addrs})
		})
	}
}

func TestCLI(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	cluster := StartCluster(t, 3, "--bind-addr", "127.0.0.1", "--override", "group.initial.rebalance.delay.ms=0",
		"--override", "offsets.topic.num.partitions=6", "--override", "transaction.state.log.num.partitions=6")
	t.Run("portable", func(t *testing.T) { portableCommands(t, cluster.Addrs()) })
	c := commandLine{t, cluster.Addrs()}
	for _, format := range []string{"table", "json", "yaml"} {
		c.isText("group why", c.run("group why -o "+format, escapeText))
	}
	cliDoctorOnCluster(c, cluster)
}

func TestCLIAgainstKafka(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	k := StartKafka(t, "512m", "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=2",
		"transaction.state.log.num.partitions=2", "share.coordinator.state.topic.num.partitions=2",
		"transaction.partition.verification.enable=false")
	t.Run("portable", func(t *testing.T) { portableCommands(t, []string{k.Addr}) })
	cliHangingTransaction(commandLine{t, []string{k.Addr}})
}

func cliTopics(c commandLine) {
	c.prints(fmt.Sprintf("created topic orders with 2 partitions and replication factor %d\n", len(c.addrs)),
		"topic create orders --partitions 2 --config cleanup.policy=compact,delete --replication-factor",
		fmt.Sprint(len(c.addrs)))
	c.fails(1, "TOPIC_ALREADY_EXISTS", "topic create orders")
	if got := decoded[map[string]any](c, "topic create orders --if-not-exists"); got["created"] != false ||
		got["partition_count"] != 2.0 {
		c.Errorf("--if-not-exists: %v", got)
	}
	c.fails(1, "INVALID_REPLICATION_FACTOR", "topic create wide --replication-factor 9")
	c.fails(1, "INVALID_TOPIC", "topic create a/b")
	c.fails(1, "INVALID_CONFIG", "topic alter orders --config retention.ms=soon")
	for _, command := range []string{"describe", "consume", "produce", "delete -y", "trim --all",
		"alter --config flush.ms=1"} {
		c.fails(1, `topic "absent" does not exist`, "topic "+command+" absent")
	}
	c.run("topic alter orders --config retention.ms=86400000 --delete-config cleanup.policy")
	c.prints("topic orders now has 3 partitions\n", "topic add-partitions orders 1")
	c.pipe("a\nb\nc\nd\n", "topic produce orders --partition 2")

	c.fails(1, "offset 5 is beyond the end", "topic trim orders --partition 2 --before-offset 5 --yes")
	c.fails(2, "add --yes to delete 4 records", "topic trim orders --all")
	c.run("topic trim orders --all --dry-run --yes")
	c.run("topic trim orders --partition 2 --before-offset 3 --yes")
	d := decoded[admin.TopicDescription](c, "topic describe orders")
	if p := d.Partitions[2]; p.StartOffset != 3 || p.EndOffset != 4 || len(p.Replicas) != len(c.addrs) ||
		d.SizeBytes <= 0 ||
		len(d.Configs) != 1 || *d.Configs[0].Value != "86400000" {
		c.Errorf("describe: %+v", d)
	}
	c.prints("d\n", "topic consume orders --to-end")

	listed := func() bool {
		return slices.ContainsFunc(decoded[[]admin.Topic](c, "topic list"), func(t admin.Topic) bool {
			return t.Name == "orders"
		})
	}
	c.fails(2, "add --yes", "topic delete orders")
	c.fails(1, "does not exist", "topic delete orders zzz --yes")
	if !listed() {
		c.Fatal("the topic was deleted by a command that failed")
	}
	c.prints("deleted topic orders\n", "topic delete orders --yes")
	if listed() {
		c.Error("the deleted topic is listed")
	}
}

func cliRecords(c commandLine) {
	c.run("topic create source --partitions 2")
	c.run("topic create copy --partitions 2 --config max.message.bytes=3000000")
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
	cl := c.client(kgo.DefaultProduceTopic("source"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	c.must(cl.ProduceSync(within(c.T), written...).FirstErr())
	dump := c.run("topic consume source --to-end -o json")
	c.isText("consume -o json", dump)
	c.pipe(dump, "topic produce copy --json")
	reader, copied := c.client(kgo.ConsumeTopics("copy")), 0
	for copied < len(written) {
		fetches := reader.PollFetches(within(c.T))
		c.must(fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) {
			w := written[int64(4*r.Partition)+r.Offset]
			if copied++; !reflect.DeepEqual([]any{r.Key, r.Value, r.Timestamp.UnixMilli()},
				[]any{w.Key, w.Value, w.Timestamp.UnixMilli()}) ||
				len(r.Headers)+len(w.Headers) > 0 && !reflect.DeepEqual(r.Headers, w.Headers) {
				c.Errorf("copied %+v as %+v", w, r)
			}
		})
	}

	c.prints("old\n", "topic consume source --partition 0 --from-beginning --max 1")
	c.prints(string(every)+"\n", "topic consume source --partition 0 --since 10m --max 1")
	c.prints("old\n", "topic consume source --partition 0 --max 1 --since",
		hourAgo.Add(-time.Minute).Format(time.RFC3339))
	c.prints("", "topic consume source --to-end --since 2200-01-01")
	c.prints("\n\n", "topic consume source --partition 0 --offset 2 --to-end")
	c.prints("needle\n"+escapeText+"\n", "topic consume source --offset -1 --to-end --filter needle")
	c.fails(1, "has no partition 2", "topic consume source --partition 2")

	c.run("topic create keyed --partitions 4")
	c.pipe("a:1\nb:2:\r\na:3", "topic produce keyed --key-separator : --header h=x=y")
	var placed []string
	for line := range strings.Lines(c.run("topic consume keyed --to-end -o json")) {
		r, err := admin.ParseRecord([]byte(line))
		c.must(err)
		if want := kgo.StickyKeyPartitioner(nil).ForTopic("").Partition(&kgo.Record{Key: r.Key},
			4); int(*r.Partition) != want {
			c.Errorf("key %s is in partition %d, want %d", r.Key, *r.Partition, want)
		}
		placed = append(placed, fmt.Sprintf("%s %s %s", r.Key, r.Value, r.Headers))
	}
	if slices.Sort(placed); !slices.Equal(placed, []string{"a 1 [{h x=y}]", "a 3 [{h x=y}]", "b 2:\r [{h x=y}]"}) {
		c.Errorf("keyed lines became %q", placed)
	}

	large := strings.Repeat("x", 2<<20) + "\n"
	c.pipe(large, "topic produce copy --partition 1")
	c.prints(large, "topic consume copy --partition 1 --offset -1 --to-end")
	for in, want := range map[string]string{
		`{"value":"a"}` + "\n{\n":           "line 2: invalid record: unexpected EOF; 1 record acknowledged",
		`{"value":"a","partition":7}`:       "line 1: topic \"source\" has no partition 7",
		`{"value":"` + large[:2<<20] + `"}`: "exceeds max.message.bytes",
	} {
		if r := c.try(in, "topic produce source --json"); r.code != 1 || !strings.Contains(r.stderr, want) {
			c.Errorf("got %+v, want %q", r, want)
		}
	}
}

func cliConfigs(c commandLine) {
	const key = "log.retention.bytes"
	expect := func(want, line string) {
		c.Helper()
		got := decoded[[]admin.Config](c, line)
		if len(got) != 1 || got[0].Name != key || got[0].Source+" "+*got[0].Value != want {
			c.Errorf("%s: %+v, want %s", line, got, want)
		}
	}
	expect("default -1", "cluster config get "+key)
	expect("cluster 9000000000", "cluster config set "+key+"=9000000000")
	expect("node 8000000000", "cluster config set --node 1 "+key+"=8000000000")
	expect("cluster 9000000000", "cluster config set --node 1 --delete "+key)
	expect("cluster 9000000000", fmt.Sprint("cluster config get ", key, " --node ", len(c.addrs)))
	expect("default -1", "cluster config set --delete "+key)
	c.fails(1, `unknown config "nothing"`, "cluster config get nothing")
	c.fails(1, "node 9 is not running", "cluster config get --node 9")
	c.fails(1, "cannot alter configs", "cluster config set "+key+"=much")
}

func cliTerminal(c commandLine) {
	c.run("topic create shown")
	c.pipe(escapeText+"\xff\n", "topic produce shown --key", escapeText, "--header", escapeText+"="+escapeText)
	c.run("topic consume shown --to-end --group", escapeText)
	c.run("topic consume shown --to-end --group shown-readers")
	member := c.client(kgo.ConsumerGroup(escapeText), kgo.ConsumeTopics("shown"), kgo.ClientID(escapeText))
	Eventually(c, time.Minute, "a member", func() error {
		if _, generation := member.GroupMetadata(); generation < 1 {
			return errors.New("not joined")
		}
		return nil
	})
	for _, format := range []string{"table", "json", "yaml"} {
		for _, args := range [][]string{{"topic", "consume", "shown", "--to-end"}, {"group", "list"},
			{"group", "describe", escapeText}} {
			r := c.onTerminal("", "", append(args, "-o", format)...)
			if c.isText(args[1], r.stdout); r.code != 0 || !strings.Contains(r.stdout, "title") {
				c.Errorf("%q: %+v", args, r)
			}
		}
	}
	var record struct{ Key string }
	if c.must(yaml.Unmarshal([]byte(c.run("topic consume shown --to-end -o yaml")),
		&record)); record.Key != escapeText {
		c.Errorf("YAML changed the key to %q", record.Key)
	}
	c.isText("an error", c.try("", "group describe", escapeText+"!").stderr)

	complete := func(words ...string) []string {
		args := slices.Concat(words[:2], c.args(""), words[2:], []string{"--generate-bash-completion"})
		return strings.Fields(c.exec("", Binary(c), args...).stdout)
	}
	expectWords(c.T, "topics", complete("topic", "delete"), "shown", "shown-readers")
	expectWords(c.T, "groups", complete("group", "describe"), "shown-readers", "shown "+escapeText)
	expectWords(c.T, "--group", complete("topic", "consume", "shown", "--group"), "shown-readers", "shown")
	expectWords(c.T, "--topic", complete("group", "reset", "shown-readers", "--topic"), "shown", "shown-readers")

	split := slices.Concat([]string{"topic", "describe", "--bootstrap-server", "="}, // as bash passes the words
		strings.Fields(strings.Replace(c.addrs[0], ":", " : ", 1)), []string{"--generate-bash-completion"})
	expectWords(c.T, "bash", strings.Fields(c.exec("", Binary(c), split...).stdout), "shown", "")

	for _, answer := range []string{"n\n", "\n"} {
		if r := c.onTerminal(answer, "topic delete shown"); r.code != 1 ||
			!strings.Contains(r.stdout, `Delete topic "shown"`) {
			c.Errorf("after %q: %+v", answer, r)
		}
	}
	if r := c.onTerminal("y\n", "topic delete shown"); r.code != 0 ||
		!strings.Contains(r.stdout, "deleted topic shown") {
		c.Errorf("after yes: %+v", r)
	}
}

// TestCLIUsage checks what needs no cluster.
func TestCLIUsage(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c := commandLine{t, []string{fmt.Sprint("localhost:", freePorts(t, 1)[0])}}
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
		c.fails(2, want, line)
	}
	c.fails(1, "cannot reach a cluster", "topic list")
	c.fails(3, `unknown check "sound"`, "cluster doctor --skip sound")
	c.fails(3, "unknown option", "cluster doctor --loud=1")
	if r := c.try("", "cluster doctor"); r.code != 2 || !strings.HasPrefix(r.stdout, "CRITICAL") {
		t.Errorf("doctor without a cluster: %+v", r)
	}
	if r := c.exec("", Binary(t), "help", "cli"); !strings.HasPrefix(r.stdout, "# Command line") ||
		strings.Contains(r.stdout, "<!--") {
		t.Errorf("help cli: %+v", r)
	}
	if r := c.exec("", Binary(t), "help", "nothing"); r.code != 2 || !strings.Contains(r.stderr, "operations") {
		t.Errorf("help nothing: %+v", r)
	}
	if r := c.exec("", Binary(t), "help", "topic"); !strings.Contains(r.stdout, "add-partitions NAME N") {
		t.Errorf("help topic: %+v", r)
	}
}
