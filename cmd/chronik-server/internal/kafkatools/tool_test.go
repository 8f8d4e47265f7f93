//go:build e2e

package kafkatools

import (
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	metadata "chronik/actors/cluster"
)

// at returns a function that runs a command line against a node, and checks its exit code and output.
func at(t *testing.T, addr string) func(in, line string, code int, pattern string) {
	return func(in, line string, code int, pattern string) {
		t.Helper()
		r := runTool(t, in, append(strings.Fields("kafka-"+line), "--bootstrap-server", addr)...)
		if r.code != code || !regexp.MustCompile(pattern).MatchString(r.out+r.err) {
			t.Errorf("%s: got %+v, want %d and %q", line, r, code, pattern)
		}
	}
}

func TestMistakesChangeNothing(t *testing.T) {
	expect := at(t, startNode(t).Addrs()[0])
	const reset = "consumer-groups --reset-offsets --execute --group g --topic t "
	expect("a\nb\n", "console-producer.sh -topic=t --compr lz4", 0, "^$")
	expect("", reset+"--to-offset 1", 0, "NEW-OFFSET")
	for line, want := range map[string]string{
		"topics --delete --topic t --zookeeper=z":                          "option --zookeeper is not supported",
		"topics --delete":                                                  "--delete needs --topic",
		"topics --delete --topic=":                                         "does not exist",
		"topics --delete --topic x)|(t":                                    "--topic: error parsing",
		"topics --delete --topic t --topic u":                              "more than once",
		"topics --delete --list --topic t":                                 "exclude each other",
		"topics --de --topic t":                                            "--de is not supported",
		"topics --create --topic":                                          "--topic requires a value",
		"topics --create --topic u --partitions 4294967297":                "--partitions: invalid value",
		"topics --list --command-config missing":                           "no such file",
		"consumer-groups --delete --group g --topic t":                     "--topic needs --reset-offsets",
		"consumer-groups --delete --group g --dry-run":                     "--dry-run needs --reset-offsets",
		"consumer-groups --delete-offsets --group g --all-topics":          "--topic is required",
		"consumer-groups --delete-offsets --all-groups --topic t":          "exactly one --group",
		"consumer-groups --list --state idle":                              "--state: invalid value",
		reset:                                                              "--to-earliest or",
		reset + "--to-latest --dry-run":                                    "exclude each other",
		reset + "--by-duration PT":                                         "invalid duration",
		reset + "--to-datetime today":                                      "invalid time",
		reset + "--shift-by x":                                             "invalid value",
		"console-consumer --topic t --formatter x":                         "--formatter: unsupported",
		"console-producer --topic t --compression-codec rar":               "unsupported value",
		"console-producer --topic t --command-property transactional.id=x": "transactional.id is not supported",
	} {
		expect("c\n", line, 1, want)
	}
	expect("", "topics --list --exclude-internal", 0, "^t\n$")
	expect("", "consumer-groups --describe --group g", 0, `g +t +0 +1 +2 +1 `)
}

func TestSpaceDoesNotWidenDeletion(t *testing.T) {
	addr := startNode(t).Addrs()[0]
	expect := at(t, addr)
	for _, name := range []string{"old1", "other", "kept"} {
		expect("", "topics --create --topic "+name, 0, "Created")
	}
	runTool(t, "", "kafka-topics", "--bootstrap-server", addr, "--delete", "--topic", "old .*, other")
	expect("", "topics --list --exclude-internal", 0, "^kept\n$")
}

func TestGrowthWarnsBelowLevel8(t *testing.T) {
	version := metadata.FeatureOf(metadata.ChronikVersion)
	t.Cleanup(func() { version.Max = int16(metadata.MaxLevel) })
	version.Max = int16(metadata.Level7)
	expect := at(t, startNode(t).Addrs()[0])
	expect("", "topics --create --topic t --partitions 1", 0, "Created")
	expect("", "topics --alter --topic t --partitions 2", 0, "^Warning: topic t: consumers with auto.offset.reset=latest skip")
}

func TestResetOfAllTopicsNamesWhatItSkips(t *testing.T) {
	expect := at(t, startNode(t).Addrs()[0])
	expect("", "topics --create --topic t --partitions 2", 0, "Created")
	expect("", "consumer-groups --reset-offsets --group g --topic t:0 --to-earliest --execute", 0, "NEW-OFFSET")
	expect("", "topics --alter --topic t --partitions 3", 0, "^$")
	expect("", "consumer-groups --reset-offsets --group g --all-topics --shift-by 1 --dry-run", 0, `(?s)g +t +0 +0 *\ng +t +2 +0.*skipping t-1`)
}

func TestConsumerCommitsWhatItPrinted(t *testing.T) {
	addr := startNode(t).Addrs()[0]
	expect := at(t, addr)
	const consume = "console-consumer --topic t --group g --from-beginning --max-messages 1"
	expect("", "topics --create --topic t --partitions 3", 0, "Created")
	expect("a\t1\na\t2\n", "console-producer --topic t --property parse.key=true", 0, "^$")
	reader, closed := io.Pipe()
	_ = reader.Close()
	args := strings.Fields(consume + " --bootstrap-server " + addr)[1:]
	if code := Find("kafka-console-consumer").Run(t.Context(), args, nil, closed, io.Discard); code != 1 {
		t.Errorf("exit code %d with a closed output", code)
	}
	expect("", consume, 0, "^1\nProcessed a total of 1 messages\n$")
	expect("", "consumer-groups --describe --group g", 0, `g +t +0 +0 .*\ng +t +1 +1 .*\ng +t +2 +0 `)
}

func TestHealthChecksFailWithoutBroker(t *testing.T) {
	node := startNode(t)
	expect := at(t, node.Addrs()[0])
	node.Stop()
	for _, line := range []string{"broker-api-versions", "consumer-groups --list --timeout 1",
		"console-consumer --topic t --timeout-ms 1", "console-producer --topic t --max-block-ms 1"} {
		expect("", line, 1, "cannot connect")
	}
}

func TestIntegerDeserializer(t *testing.T) {
	f := formatter{p: formatterDefaults, valueSize: 2}
	if line, err := f.format(&kgo.Record{Value: []byte{0xfe, 0xff}}); line != "-257\n" || err != nil {
		t.Errorf("got %q, %v", line, err)
	}
	if _, err := f.format(&kgo.Record{Value: []byte{}}); err == nil {
		t.Error("an empty value was taken for a number")
	}
}

// FuzzLine checks that a line is printed as it was read.
func FuzzLine(f *testing.F) {
	f.Add("h:1,i:\tkey\tvalue\tmore")
	f.Add(":\t\t")
	r := &run{errOut: io.Discard, arguments: &arguments{values: map[string][]string{
		"reader-property": {"parse.key=true", "parse.headers=true"}, "formatter-property": {"print.key=true", "print.headers=true"}}}}
	in, out := lineFormat{r.withDefaults("reader-property", readerDefaults), regexp.MustCompile(",")}, newFormatter(r)
	f.Fuzz(func(t *testing.T, line string) {
		x, missing := in.parse(line)
		if missing != "" || strings.Contains(line, "\n") {
			return
		}
		record := &kgo.Record{Key: x.Key, Value: x.Value}
		for _, h := range x.Headers {
			record.Headers = append(record.Headers, kgo.RecordHeader{Key: string(h.Key), Value: h.Value})
		}
		if got, err := out.format(record); got != line+"\n" {
			t.Errorf("%q was printed as %q, %v", line, got, err)
		}
	})
}

// FuzzArguments checks that no accepted option is lost.
func FuzzArguments(f *testing.F) {
	f.Add("--reset-offsets --topic a:1,2 -topic=a --state --by-duration P1DT0.5S --gr g")
	f.Fuzz(func(t *testing.T, line string) {
		a := parse(groupsOptions, append(strings.Fields(line), "--dry-run"))
		resetPosition(a)
		resetTopics(a)
		if a.invalid == nil && !a.has("dry-run") {
			t.Errorf("%q swallows the next option", line)
		}
	})
}
