//go:build e2e

package release

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

const teamsFile = `{"user_groups":[{"name":"pay","members":["alice"]}],"teams":[{"prefix":"pay.","user_group":"pay","role":"owner"}],` +
	`"configs":{"topic.rules.max.partitions":["pay.:2"]},"topics":[{"name":"pay.in","partitions":1,"configs":{"retention.ms":"1d"}}]}`

// level6Commands run in this order, with the text before " | " as their input. The table "orders" has the keys a and b.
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

// level6Node is a standalone node with its bucket in the same directory.
type level6Node struct {
	*e2e.Node
	t            *testing.T
	dir, program string
}

func (n *level6Node) start(data, bucket string, flags ...string) {
	file := e2e.ConfigFile(n.t, "super.users=User:ANONYMOUS", "offsets.topic.num.partitions=1",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer")
	flags = append(flags, "--rest-proxy", "--object-store", "file://"+filepath.Join(n.dir, bucket), "--config", file)
	n.Node = e2e.StandaloneIn(n.t, filepath.Join(n.dir, data), flags...)
	n.Program = n.program
	n.Restart(n.t)
}

func (n *level6Node) commands() e2e.CommandLine {
	return e2e.CommandLine{T: n.t, Addrs: []string{n.Addr}}
}

func (n *level6Node) try(in, line string) e2e.CommandResult {
	return n.commands().Exec(in, n.program, n.commands().Args(line)...)
}

// awaitRows waits until the table's files have a number of rows with a key.
func (n *level6Node) awaitRows(key string, rows int) {
	n.t.Helper()
	e2e.Eventually(n.t, time.Minute, fmt.Sprint(rows, " rows with the key ", key), func() error {
		r := n.try("", "table erase orders --dry-run -o json --key "+key)
		if r.Code != 0 || !strings.Contains(r.Stdout, fmt.Sprintf(`"rows": %d,`, rows)) {
			return fmt.Errorf("%+v", r)
		}
		return nil
	})
}

// use runs level6Commands on a new node, and returns the shapes of their output and of the REST proxy's.
func (n *level6Node) use() observations {
	n.start("data", "bucket")
	c, seen := n.commands(), observations{}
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
	for i, line := range level6Commands {
		in, command, piped := strings.Cut(line, " | ")
		if !piped {
			in, command = "", line
		}
		seen.addShape(n.t, i+1, command, n.try(in, command))
	}
	return seen
}

// observe checks the table, and returns the other state that level6Commands leave.
func (n *level6Node) observe() observations {
	n.awaitRows("b", 1)
	n.awaitRows("a", 0)
	seen := observations{}
	eachJSONValue(n.t, n.try("", "export --group-configs -o json").Stdout, func(path string, value any) {
		seen.add("export: %s %v", path, value)
	})
	seen.add("breaking a rule: exit code %d", n.try("", "topic create pay.out --partitions 2").Code)
	return seen
}

// TestReleasedLevel6Output is TestReleasedOutput for the commands and routes that came with feature level 6.
func TestReleasedLevel6Output(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	r := e2e.FifthRelease
	file := r.File("level-6-output.txt")
	if *recordRelease == r.String() {
		old := &level6Node{t: t, dir: t.TempDir(), program: r.Binary(t)}
		old.use().record(t, file)
	}
	n := &level6Node{t: t, dir: t.TempDir(), program: e2e.Binary(t)}
	n.use().include(t, file)
}

// TestReleaseLevel6Data restores and opens a release's teams, topic rules, applied file and partly erased table.
func TestReleaseLevel6Data(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	r := e2e.FifthRelease
	archive, facts := r.File("level-6.tar.zst"), r.File("level-6.txt")
	if *recordRelease == r.String() {
		old := &level6Node{t: t, dir: t.TempDir(), program: r.Binary(t)}
		old.use()
		old.observe().record(t, facts)
		old.Kill()
		old.commands().Must(e2e.PackDir(old.dir, archive))
	}
	n := &level6Node{t: t, dir: t.TempDir(), program: e2e.Binary(t)}
	if err := e2e.UnpackDir(archive, n.dir); err != nil {
		t.Fatal(err)
	}
	n.start("restored", "new-bucket", "--restore-from", "file://"+filepath.Join(n.dir, "bucket"))
	n.WaitLine(t, "restore complete", time.Minute)
	n.observe().include(t, facts)
	n.Stopped(t)

	n.start("data", "bucket")
	n.observe().include(t, facts)
	if upgrade := n.try("", "cluster upgrade"); !strings.Contains(upgrade.Stdout, raisedToHighest) {
		t.Fatalf("%+v", upgrade)
	}
	n.Stopped(t)
	n.start("data", "bucket")
	// The file is on record, so its shorter retention is held.
	if again := n.try(teamsFile, "apply -f - --at-start --yes"); again.Code != 0 {
		t.Errorf("%+v", again)
	}
	n.observe().include(t, facts)
}
