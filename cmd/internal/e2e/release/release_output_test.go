//go:build e2e

package release

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// observations is a set of facts about a program, one a line. A later release may add to them.
type observations map[string]bool

func (o observations) add(format string, args ...any) { o[fmt.Sprintf(format, args...)] = true }

func (o observations) record(t *testing.T, file string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(strings.Join(slices.Sorted(maps.Keys(o)), "\n")+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
}

// include fails for each recorded fact that was not observed.
func (o observations) include(t *testing.T, file string) {
	t.Helper()
	for line := range strings.SplitSeq(strings.TrimSuffix(e2e.ReadText(t, file), "\n"), "\n") {
		if !o[line] {
			t.Errorf("%s no longer holds: %s", file, line)
		}
	}
}

// eachJSONValue visits the strings, numbers and booleans of a sequence of JSON documents.
func eachJSONValue(t *testing.T, text string, visit func(path string, value any)) {
	t.Helper()
	var walk func(path string, value any)
	walk = func(path string, value any) {
		switch value := value.(type) {
		case nil:
		case map[string]any:
			for key, v := range value {
				walk(path+"."+key, v)
			}
		case []any:
			for i, v := range value {
				walk(fmt.Sprintf("%s[%d]", path, i), v)
			}
		default:
			visit(path, value)
		}
	}
	d := json.NewDecoder(strings.NewReader(text))
	for i := 0; d.More(); i++ {
		var value any
		if err := d.Decode(&value); err != nil {
			t.Fatalf("%v in:\n%s", err, text)
		}
		walk(fmt.Sprintf("[%d]", i), value)
	}
}

var arrayIndex = regexp.MustCompile(`\[\d+\]`)

// addShape adds the exit code of a command, and the keys and types of its JSON.
func (o observations) addShape(t *testing.T, step int, line string, r e2e.CommandResult) {
	o.add("%02d %s: exit code %d", step, line, r.Code)
	if strings.HasSuffix(line, "json") {
		eachJSONValue(t, r.Stdout, func(path string, value any) {
			o.add("%02d %s: %s %T", step, line, arrayIndex.ReplaceAllString(path, "[]")[2:], value)
		})
	}
}

// releasedCommands run in this order on one node, with a record as their input.
var releasedCommands = []string{
	"topic create t --config retention.ms=-1 -o json", "topic create t", "topic create", "topic list --unknown",
	"topic produce t --key k --header h=v -o json", "topic consume t --to-end --group g -o json",
	"topic list -o json", "topic describe t -o json", "topic describe missing",
	"topic alter t --config retention.bytes=-1 -o json", "topic add-partitions t 1 -o json",
	"group list -o json", "group describe live -o json", "group why live -o json", "group describe missing",
	"group reset g --to-start --yes -o json", "group describe g -o json", "group delete g",
	"group delete g --yes -o json",
	"transaction list -o json", "transaction describe open -o json", "transaction abort open --yes -o json",
	"cluster status -o json", "cluster doctor --skip fsync,disk,descriptors -o json", "cluster doctor --skip unknown",
	"cluster doctor --skip fsync,disk,descriptors,security", "cluster config set log.retention.ms=-1 -o json",
	"cluster config get -o json", "cluster upgrade", "cluster rebalance --dry-run", "cluster remove-node 7",
	"cluster unclean-election", "cluster transfer-leader t-0 1", "cluster set-replication-factor t 2",
	"user create app -o json", "user create app", "user list -o json", "user delete app -o json",
	"acl add --principal User:app --operation read --topic t -o json", "acl list -o json", "acl why User:app -o json",
	"acl delete --all -o json", "acl delete --all",
	"quota set producer_byte_rate=1000 --user app --client-id c -o json", "quota list -o json",
	"backup create -o json", "backup list -o json", "backup verify -o json", "backup restore-topic t --as u -o json",
	"backup delete invalid --yes",
	"topic trim u --all", "topic trim u --all --yes -o json", "topic delete u", "topic delete u --yes -o json",
}

// TestReleasedOutput compares exit codes, JSON keys with their types, and HTTP routes with those of a release.
func TestReleasedOutput(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	seen := observeOutput(t, e2e.Binary(t))
	for _, r := range e2e.Releases[1:] {
		if *recordRelease == r.String() {
			observeOutput(t, r.Binary(t)).record(t, r.File("output.txt"))
		}
		seen.include(t, r.File("output.txt"))
	}
}

func observeOutput(t *testing.T, program string) observations {
	n := e2e.StandaloneIn(t, t.TempDir(), "--object-store", "file://"+t.TempDir(), "--enable-fault-injection", "--config",
		e2e.ConfigFile(t, "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
			"super.users=User:ANONYMOUS", "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1",
			"transaction.state.log.num.partitions=1"))
	n.Program = program
	n.Restart(t)
	c := e2e.CommandLine{T: t, Addrs: []string{n.Addr}}
	seen := observations{}
	step := 0
	e2e.CreateTopic(t, c.Addrs, "live", 1, 1, nil)
	open := c.Client(kgo.TransactionalID("open"), kgo.DefaultProduceTopic("live"), kgo.TransactionTimeout(10*time.Minute))
	c.Must(open.BeginTransaction())
	c.Must(open.ProduceSync(e2e.Within(t), kgo.StringRecord("open")).FirstErr())
	c.Must(c.Client(kgo.ConsumerGroup("live"), kgo.ConsumeTopics("live")).PollFetches(e2e.Within(t)).Err())
	run := func(line string, more ...string) {
		r := c.Exec("value\n", program, append(strings.Fields(line), more...)...)
		step++
		seen.addShape(t, step, line, r)
	}
	for _, line := range releasedCommands {
		run(line, "--bootstrap-server", n.Addr)
	}
	for _, line := range []string{"fault add slow-fsync --delay 1ms --for 1h -o json", "fault list -o json",
		"fault clear 1 -o json", "fault clear"} {
		run(line, "--metrics-server", n.MetricsAddr())
	}
	observeRoutes(c, n, seen)
	n.Stopped(t)
	run("cluster doctor", "--bootstrap-server", n.Addr)
	run("topic list", "--bootstrap-server", n.Addr)
	run("verify-log", n.Dir)
	run("verify-log --dump t-0 --json", n.Dir)
	run("verify-log", t.TempDir())
	run("version")
	run("unknown")
	return seen
}

func observeRoutes(c e2e.CommandLine, n *e2e.Node, seen observations) {
	const api = "/api/v1/openapi.json"
	for _, path := range []string{"/", "/metrics", "/healthz", "/readyz", "/faults", "/debug/pprof/", api} {
		resp, err := http.Get("http://" + n.MetricsAddr() + path)
		c.Must(err)
		c.Must(resp.Body.Close())
		seen.add("GET %s: %d", path, resp.StatusCode)
	}
	text, err := n.Get(api)
	c.Must(err)
	eachJSONValue(c.T, text, func(path string, value any) {
		if key := path[strings.LastIndex(path, ".")+1:]; key == "type" || key == "name" || key == "$ref" {
			seen.add("API %s %v", arrayIndex.ReplaceAllString(path, ""), value)
		}
	})
}
