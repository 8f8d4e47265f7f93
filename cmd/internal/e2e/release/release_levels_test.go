//go:build e2e

package release

import (
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// levelCase uses the features that came with a feature level, on a standalone node.
type levelCase struct {
	level    int
	configs  []string
	prepare  func(n *levelNode, seen observations) // precedes the commands; may be nil
	commands []string                              // run in this order, with the text before " | " as their input

	// The rest is for TestReleaseLevelData, which skips a case without observe.
	finish  func(n *levelNode)                    // follows the commands when a release is recorded; may be nil
	observe func(n *levelNode, seen observations) // adds the state that a restore point also has
	resume  func(n *levelNode)                    // uses the state that only the data directory has
}

var levelCases = []levelCase{
	{level: 5, commands: level5Commands},
	{level: 6, prepare: fillTable, commands: level6Commands, observe: observeTeamsAndTable,
		// The file is on record, so its shorter retention is held.
		resume: func(n *levelNode) { n.run(teamsFile, "apply -f - --at-start --yes") }},
	{level: 7, commands: level7Commands, finish: repack, observe: observeRepacked, resume: undo,
		configs: []string{"object.store.sweep.interval.ms=100", "object.store.delete.delay.ms=100", "group.initial.rebalance.delay.ms=0"}},
}

var level5Commands = []string{
	`{"topics":[{"name":"a","partitions":1,"configs":{"retention.ms":"7d"}}]} | apply -f - --dry-run -o json`,
	`{"topics":[{"name":"a","partitions":1,"configs":{"retention.ms":"7d"}}]} | apply -f - --yes -o json`,
	`{"topics":[{"name":"a","configs":{"retention.ms":"6d"}}]} | apply -f - -o json`,
	`{"topics":[{"name":"a","configs":{"retention.ms":"6d"}}]} | apply -f - --yes -o json`,
	`{"topic":1} | apply -f - --yes`, "export -o json",
	"topic alter a --config retention.ms=5d -o json", "topic alter a --config cleanup.policy=compact,delete -o json",
	"cluster config set log.retention.ms=1d -o json", "cluster confirm clock --yes -o json",
	"topic trim a --before 6m --yes -o json", "cluster move-partition a-0 1 --dry-run -o json", "cluster strays -o json",
	"topic create d --config delivery.delay.ms=1h -o json", "value | topic produce d", "topic describe d -o json",
	"topic consume d --to-end", "topic trim d --all --yes -o json",
	"acl add --principal user:eve --deny --operation read --topic a -o json",
	"topic alter a --config iceberg.enable=true", "table drop missing --yes",
}

const teamsFile = `{"user_groups":[{"name":"pay","members":["alice"]}],"teams":[{"prefix":"pay.","user_group":"pay","role":"owner"}],` +
	`"configs":{"topic.rules.max.partitions":["pay.:2"]},"topics":[{"name":"pay.in","partitions":1,"configs":{"retention.ms":"1d"}}]}`

// level6Commands expect the table "orders" with the keys a and b.
var level6Commands = []string{
	teamsFile + " | apply -f - --at-start --yes -o json", "topic alter pay.in --config retention.ms=-1 -o json",
	teamsFile + " | apply -f - --dry-run --detailed-exitcode",
	"user group add audit bob eve -o json", "user group remove audit eve -o json", "user group list -o json", "user whoami -o json",
	"group setup-retries billing -o json", "group dead-letters billing -o json", "group resend billing --topic orders --dry-run -o json",
	"group config set billing share.record.lock.duration.ms=1min -o json", "group config get billing -o json", "group config list -o json",
	"cluster client-metrics set producers interval.ms=10s -o json", "cluster client-metrics list -o json", "cluster log-level -o json",
	"export --group-configs -o json",
	"topic trim orders --all --yes -o json", "table erase orders --key a", "table erase orders --key a --yes -o json",
	"table repair orders --dry-run -o json", "table attach missing", "backup create -o json",
}

// level7Commands leave the topic "deleted" soft-deleted, and the group "readers" reset from offset 2 to 0.
var level7Commands = []string{
	teamsFile + " | apply -f - --yes", "export --teams -o json", `{"teams":[]} | apply -f - --prune-only teams --dry-run -o json`,
	"cluster config set deleted.topic.retention.ms=36500d offsets.retention.minutes=50000000 -o json",
	"cluster config set topic.rules.max.partitions=narrow:2,narrow.wide:exempt autopilot.move.bytes.per.second=100000000 -o json",
	"group config set billing errors.deadletterqueue.copy.headers.enable=true -o json",
	"topic create orders deleted purged --config retention.ms=-1", "a\nb | topic produce orders", "c\nd | topic produce deleted",
	"topic consume orders deleted --to-end --group readers", "topic consume orders --to-end --group idle",
	"backup create -o json", "backup verify -o json", "backup restore-topic orders --as copy -o json",
	"backup restore-offsets orders --as copy --at POINT --group idle --yes -o json",
	"group delete --match idl* --yes -o json", "group delete --idle 1d --dry-run -o json",
	"topic delete deleted purged --yes -o json", "topic list --deleted -o json",
	"topic undelete purged --as renamed -o json", "topic undelete missing", "topic delete renamed --yes",
	"topic purge renamed", "topic purge renamed --yes -o json",
	"orders,0,1 | group reset readers --from-file /dev/stdin --yes -o json", "group reset readers --undo --yes -o json",
	"group reset readers --to-start --topic orders --yes", "group reset missing --undo --yes", "cluster tasks -o json",
}

// levelNode is a standalone node with its bucket in the same directory.
type levelNode struct {
	*e2e.Node
	levelCase
	t            *testing.T
	dir, program string
}

func (n *levelNode) start(data, bucket string, flags ...string) {
	file := e2e.ConfigFile(n.t, append([]string{"super.users=User:ANONYMOUS", "offsets.topic.num.partitions=1",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"}, n.configs...)...)
	flags = append(flags, "--rest-proxy", "--object-store", "file://"+filepath.Join(n.dir, bucket), "--config", file)
	n.Node = e2e.StandaloneIn(n.t, filepath.Join(n.dir, data), flags...)
	n.Program = n.program
	n.Restart(n.t)
}

func (n *levelNode) commandLine() e2e.CommandLine {
	return e2e.CommandLine{T: n.t, Addrs: []string{n.Addr}}
}

func (n *levelNode) try(in, line string) e2e.CommandResult {
	return n.commandLine().Exec(in, n.program, n.commandLine().Args(line)...)
}

func (n *levelNode) run(in, line string) string {
	n.t.Helper()
	r := n.try(in, line)
	if r.Code != 0 {
		n.t.Fatalf("%s: %+v", line, r)
	}
	return r.Stdout
}

// awaitRows waits until the table's files have a number of rows with a key.
func (n *levelNode) awaitRows(key string, rows int) {
	n.t.Helper()
	e2e.Eventually(n.t, time.Minute, fmt.Sprint(rows, " rows with the key ", key), func() error {
		r := n.try("", "table erase orders --dry-run -o json --key "+key)
		if r.Code != 0 || !strings.Contains(r.Stdout, fmt.Sprintf(`"rows": %d,`, rows)) {
			return fmt.Errorf("%+v", r)
		}
		return nil
	})
}

// fillTable writes to a table through the REST proxy.
func fillTable(n *levelNode, seen observations) {
	c := n.commandLine()
	e2e.CreateTopic(n.t, c.Addrs, "orders", 1, 1, map[string]*string{"retention.ms": new("-1"),
		"iceberg.enable": new("true"), "iceberg.commit.interval.ms": new("100"), "iceberg.table.name": new("sales")})
	for _, post := range []struct{ path, contentType, body string }{
		{"/topics/orders", "application/vnd.kafka.binary.v2+json", `{"records":[{"key":"YQ==","value":"MQ=="}]}`},
		{"/v3/clusters/any/topics/orders/records", "application/json", `{"key":{"type":"STRING","data":"b"},"value":{"type":"JSON","data":2}}`},
	} {
		resp, err := http.Post("http://"+n.MetricsAddr()+"/rest"+post.path, post.contentType, strings.NewReader(post.body))
		c.Must(err)
		body, err := io.ReadAll(resp.Body)
		c.Must(err)
		c.Must(resp.Body.Close())
		seen.addShape(n.t, 0, "POST "+post.path+" "+post.contentType, e2e.CommandResult{Code: resp.StatusCode, Stdout: string(body)})
	}
	n.awaitRows("b", 1)
}

func observeTeamsAndTable(n *levelNode, seen observations) {
	n.awaitRows("b", 1)
	n.awaitRows("a", 0)
	seen.add("breaking a rule: exit code %d", n.try("", "topic create pay.out --partitions 2").Code)
}

// repack leaves a restore point whose pack was rewritten without a trimmed record.
func repack(n *levelNode) {
	const secret = "to be trimmed"
	awaitInBucket := func(want bool) {
		e2e.Eventually(n.t, time.Minute, fmt.Sprint("the record is in the bucket: ", want), func() error {
			found := false
			err := filepath.WalkDir(filepath.Join(n.dir, "bucket"), func(name string, _ fs.DirEntry, err error) error {
				data, _ := os.ReadFile(name) // it may be a directory, or just deleted
				found = found || strings.Contains(string(data), secret)
				return err
			})
			if found != want {
				return fmt.Errorf("it is %v", found)
			}
			return err
		})
	}
	n.run("", "topic create repacked --config retention.ms=-1")
	n.run(secret, "topic produce repacked")
	n.run("kept", "topic produce repacked")
	n.run("", "cluster config set backup.interval.ms=1s backup.retention.ms=1s --yes")
	awaitInBucket(true)
	n.run("", "topic trim repacked --before-offset 1 --yes")
	awaitInBucket(false)
	n.run("", "cluster config set backup.interval.ms=0 backup.retention.ms=-1")
	n.run("", "backup create")
}

func observeRepacked(n *levelNode, seen observations) {
	for _, topic := range []string{"orders", "copy", "repacked"} {
		seen.add("%s: %q", topic, n.run("", "topic consume --to-end "+topic))
	}
	for _, topic := range []string{"narrow.wide", "narrow"} {
		seen.add("creating %s: exit code %d", topic, n.try("", "topic create --partitions 3 --if-not-exists "+topic).Code)
	}
}

// undo takes back the deletion and the reset of level7Commands.
func undo(n *levelNode) {
	n.run("", "backup verify")
	n.run("", "topic undelete deleted")
	n.run("", "group reset readers --undo --yes")
	n.run("e", "topic produce deleted")
	for line, want := range map[string]string{"deleted": "c\nd\ne\n", "deleted --group readers": "e\n", "orders --group readers": ""} {
		if got := n.run("", "topic consume --to-end "+line); got != want {
			n.t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
	n.run("", "topic delete deleted --yes") // the recorded export lacks it
}

func (c levelCase) node(t *testing.T, program string) *levelNode {
	return &levelNode{levelCase: c, t: t, dir: t.TempDir(), program: program}
}

var pointID = regexp.MustCompile(`"id": "(.*)"`)

// use runs the commands on a new node, and returns the shapes of their output. POINT stands for the last restore point.
func (n *levelNode) use() observations {
	n.start("data", "bucket")
	seen, point := observations{}, ""
	if n.prepare != nil {
		n.prepare(n, seen)
	}
	for i, line := range n.commands {
		in, command, piped := strings.Cut(line, " | ")
		if !piped {
			in, command = "", line
		}
		r := n.try(in, strings.Replace(command, "POINT", point, 1))
		if id := pointID.FindStringSubmatch(r.Stdout); id != nil && strings.HasPrefix(command, "backup create") {
			point = id[1]
		}
		seen.addShape(n.t, i+1, command, r)
	}
	return seen
}

func (n *levelNode) state() observations {
	seen := observations{}
	n.observe(n, seen)
	eachJSONValue(n.t, n.run("", "export --group-configs -o json"), func(path string, value any) {
		seen.add("export: %s %v", path, value)
	})
	return seen
}

// TestReleasedLevelOutput is TestReleasedOutput for the commands and routes that came with each feature level.
func TestReleasedLevelOutput(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	for _, c := range levelCases {
		t.Run(fmt.Sprint(c.level), func(t *testing.T) {
			t.Parallel()
			seen := c.node(t, e2e.Binary(t)).use()
			for _, r := range e2e.ReleasesFrom(c.level) {
				file := r.File(fmt.Sprintf("level-%d-output.txt", c.level))
				if *recordRelease == r.String() {
					c.node(t, r.Binary(t)).use().record(t, file)
				}
				seen.include(t, file)
			}
		})
	}
}

// TestReleaseLevelData restores and opens what each level's commands left with a release.
func TestReleaseLevelData(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	for _, c := range levelCases {
		if c.observe != nil {
			t.Run(fmt.Sprint(c.level), func(t *testing.T) { eachRelease(t, e2e.ReleasesFrom(c.level), c.open) })
		}
	}
}

func (c levelCase) open(t *testing.T, r e2e.Release) {
	name := r.File(fmt.Sprint("level-", c.level))
	archive, facts := name+".tar.zst", name+".txt"
	if *recordRelease == r.String() {
		old := c.node(t, r.Binary(t))
		old.use()
		if c.finish != nil {
			c.finish(old)
		}
		old.state().record(t, facts)
		old.Kill()
		old.commandLine().Must(e2e.PackDir(old.dir, archive))
	}
	n := c.node(t, e2e.Binary(t))
	e2e.CommandLine{T: t}.Must(e2e.UnpackDir(archive, n.dir))
	n.start("restored", "new-bucket", "--restore-from", "file://"+filepath.Join(n.dir, "bucket"))
	n.WaitLine(t, "restore complete", time.Minute)
	n.state().include(t, facts)
	n.Stopped(t)

	n.start("data", "bucket")
	n.state().include(t, facts)
	if out := n.run("", "cluster upgrade"); !strings.Contains(out, raisedFrom(r.Level)) {
		t.Fatal(out)
	}
	n.Stopped(t)
	n.start("data", "bucket")
	c.resume(n)
	n.state().include(t, facts)
}
