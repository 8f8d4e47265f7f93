//go:build e2e

package kafkatools

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/inprocess"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/config"
)

var record = flag.Bool("record", false, "record testdata/*.golden with Apache Kafka's tools")

type result struct {
	out, err string
	code     int
}

func runTool(t *testing.T, in string, line ...string) result {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var out, errs strings.Builder
	code := Find(line[0]).Run(ctx, line[1:], strings.NewReader(in), &out, &errs)
	return result{out.String(), errs.String(), code}
}

func runJava(t *testing.T, in string, line ...string) result {
	var out, errs strings.Builder
	cmd := exec.CommandContext(t.Context(), "java", e2e.JavaArgs(t, line[0], line[1:])...)
	cmd.Stdin = strings.NewReader(in)
	cmd.Stdout = &out
	cmd.Stderr = &errs
	err := cmd.Run()
	t.Logf("%v: %v\n%.500s", line, err, errs.String())
	return result{out.String(), errs.String(), cmd.ProcessState.ExitCode()}
}

func startNode(t *testing.T) *inprocess.Cluster {
	t.Helper()
	c, err := inprocess.Start(inprocess.Options{Dir: t.TempDir(),
		Configs: map[string]string{"group.initial.rebalance.delay.ms": "0", "super.users": "User:ANONYMOUS",
			"authorizer.class.name": config.StandardAuthorizer}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Stop)
	return c
}

// variable matches what differs between runs, and the versions of all APIs but one.
var variable = regexp.MustCompile(`(TopicId: |Cluster ?I[Dd]: +|directoryId": "|1 {5}\t|modern {10})[\w-]{22}=*|(CreateTime:)\d+|` +
	`(127\.0\.0\.1[: ])\d+|(kgo-)[-0-9a-f]{36}|` +
	`(\((?:\d|[2-9]\d|1[0-689])\): )(?:UNSUPPORTED|\d+(?: to \d+)? \[usable: \d+\])`)

// canonical removes deprecation notices, and sorts what Kafka prints in hash order.
func canonical(line, out string) string {
	sorted := func(list, separator string) string {
		return strings.Join(slices.Sorted(strings.SplitSeq(list, separator)), separator)
	}
	if strings.HasPrefix(line, "kafka-consumer-groups --list") {
		return sorted(out, "\n")
	}
	if strings.HasPrefix(line, "kafka-acls") {
		heading := regexp.MustCompile("^ACLs for principal .*\n").FindString(out)
		var blocks []string
		for block := range strings.SplitSeq(strings.ReplaceAll(out[len(heading):], "\n \t", "\n \n\t"), "\n\n") {
			blocks = append(blocks, sorted(block, "\n"))
		}
		return heading + sorted(strings.Join(blocks, "\n\n"), "\n\n")
	}
	if strings.HasPrefix(line, "kafka-metadata-quorum") { // offsets and times
		return regexp.MustCompile(`\d\d+ *`).ReplaceAllString(out, "*")
	}
	out = regexp.MustCompile(`.* is deprecated .*\n`).ReplaceAllString(out, "")
	return regexp.MustCompile(`\S+=\S+`).ReplaceAllStringFunc(out, func(configs string) string { return sorted(configs, ",") })
}

// TestGolden compares standard output and exit codes with those that Kafka's tools had with the same broker.
func TestGolden(t *testing.T) {
	addrs := startNode(t).Addrs()
	e2e.CreateTopic(t, addrs, "busy", 1, 1, nil)
	join(t, addrs, "active")
	replay(t, "testdata/tools.golden", addrs[0])
}

// join adds a member that reads the topic busy, and waits for its assignment.
func join(t *testing.T, addrs []string, group string, opts ...kgo.Opt) {
	joined := make(chan struct{})
	signal := sync.OnceFunc(func() { close(joined) })
	e2e.Client(t, addrs, append(opts, kgo.ClientID("kgo"), kgo.ConsumerGroup(group), kgo.ConsumeTopics("busy"),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, assigned map[string][]int32) {
			if len(assigned) > 0 {
				signal()
			}
		}))...)
	<-joined
}

func TestGoldenGroups(t *testing.T) {
	addrs := startNode(t).Addrs()
	e2e.CreateTopic(t, addrs, "busy", 2, 1, nil)
	e2e.CreateTopic(t, addrs, "other", 1, 1, nil)
	join(t, addrs, "active")
	join(t, addrs, "modern", kgo.ServerSideBalancer(), kgo.Balancers(kgo.StickyBalancer()))
	offsets := kadm.Offsets{"busy": {0: {LeaderEpoch: 1}, 1: {Partition: 1, LeaderEpoch: -1}}, "other": {0: {LeaderEpoch: -1}}}
	if err := kadm.NewClient(e2e.Client(t, addrs)).CommitAllOffsets(t.Context(), "idle", offsets); err != nil {
		t.Fatal(err)
	}
	replay(t, "testdata/groups.golden", addrs[0])
}

func TestGoldenAdmin(t *testing.T) {
	addrs := startNode(t).Addrs()
	e2e.CreateTopic(t, addrs, "busy", 2, 1, nil)
	replay(t, "testdata/admin.golden", addrs[0])
}

func replay(t *testing.T, file, addr string) {
	run := runTool
	if *record {
		run = runJava
	}
	var all strings.Builder
	for _, entry := range regexp.MustCompile(`(?m)^\$ `).Split(e2e.ReadText(t, file), -1)[1:] {
		line, want, _ := strings.Cut(entry, "\n")
		command, quoted, _ := strings.Cut(line, " < ")
		in, _ := strconv.Unquote(quoted)
		args := strings.Fields(command)
		at := len(args)
		if args[0] == "kafka-metadata-quorum" { // its connection options precede the command
			at = 1
		}
		r := run(t, in, slices.Insert(args, at, "--bootstrap-server", addr)...)
		got := fmt.Sprintf("%s[exit %d]\n", variable.ReplaceAllString(r.out, "$1$2$3$4$5*"), r.code)
		if canonical(line, got) != canonical(line, want) && !*record {
			t.Errorf("%s\ngot  %q\nwant %q\n%s", line, got, want, r.err)
		}
		fmt.Fprintf(&all, "$ %s\n%s", line, got)
	}
	if *record {
		if err := os.WriteFile(file, []byte(all.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}
