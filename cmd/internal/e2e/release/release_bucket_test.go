//go:build e2e

package release

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// securedNode is a node after `cluster secure`. Its data directory, bucket, client files and backup key are in dir.
type securedNode struct {
	*e2e.Node
	t            *testing.T
	dir, program string
}

func (s *securedNode) path(name string) string { return filepath.Join(s.dir, name) }

func (s *securedNode) start(data, bucket string, flags ...string) {
	s.Node = e2e.StandaloneIn(s.t, s.path(data), append(flags, "--object-store", "file://"+s.path(bucket),
		"--advertised-addr", "localhost", "--config", e2e.ConfigFile(s.t, "backup.encryption.key.file="+s.path("backup.key"),
			"remote.log.manager.task.interval.ms=100", "object.store.sweep.interval.ms=100",
			"object.store.delete.delay.ms=100", "offsets.topic.num.partitions=1", "offsets.retention.minutes=50000000",
			"group.initial.rebalance.delay.ms=0"))...)
	s.Program = s.program
	s.Restart(s.t)
}

func (s *securedNode) try(user, line string) e2e.CommandResult {
	c := e2e.CommandLine{T: s.t, Addrs: []string{s.Addr}}
	return c.Exec("", s.program, c.Args(line, "--sasl-user", user, "--tls-ca", s.path("security/ca.crt"),
		"--sasl-password-file", s.path("security/"+user+".password"))...)
}

// run runs a command as the administrator.
func (s *securedNode) run(line string) string {
	s.t.Helper()
	r := s.try("admin", line)
	if r.Code != 0 {
		s.t.Fatalf("%s: %+v", line, r)
	}
	return r.Stdout
}

// observe returns every record, user, ACL and quota, and what a user may read.
func (s *securedNode) observe() observations {
	seen := observations{}
	for _, line := range []string{"topic consume kept --to-end", "topic consume tiered --to-end", "user list",
		"acl list", "quota list", "group reset readers --to-start --dry-run"} {
		eachJSONValue(s.t, s.run(line+" -o json"), func(path string, value any) {
			if text := fmt.Sprint(value); len(text) > 100 {
				value = fmt.Sprintf("%d:%.8x", len(text), sha256.Sum256([]byte(text)))
			}
			seen.add("%s: %s %v", line, path, value)
		})
	}
	for _, topic := range []string{"kept", "tiered"} {
		seen.add("app reads %s: exit code %d", topic, s.try("app", "topic consume --to-end "+topic).Code)
	}
	e2e.WantNoPlaintext(s.t, s.Node)
	return seen
}

// TestReleaseBucket opens a secured node of a release with kept log files, tiered data and restore points,
// and restores its bucket.
func TestReleaseBucket(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	eachRelease(t, e2e.Releases[1:], openSecuredNode)
}

func openSecuredNode(t *testing.T, r e2e.Release) {
	archive, facts := r.File("secured.tar.zst"), r.File("secured.txt")
	if *recordRelease == r.String() {
		recordSecuredNode(t, r, archive, facts)
	}
	s := &securedNode{t: t, dir: t.TempDir(), program: e2e.Binary(t)}
	if err := e2e.UnpackDir(archive, s.dir); err != nil {
		t.Fatal(err)
	}
	s.start("restored", "new-bucket", "--restore-from", "file://"+s.path("bucket"))
	s.WaitLine(t, "restore complete", time.Minute)
	s.observe().include(t, facts)
	s.Stopped(t)

	s.start("data", "bucket")
	s.observe().include(t, facts)
	if out := s.run("cluster upgrade"); !strings.Contains(out, raisedFrom(r.Level)) {
		t.Fatal(out)
	}
	s.Stopped(t)
	s.start("data", "bucket")
	s.observe().include(t, facts)
	s.run("backup verify")
	for _, topic := range []string{"kept", "tiered"} {
		s.run("backup restore-topic " + topic + " --as copy-of-" + topic)
		if s.run("topic consume --to-end "+topic) != s.run("topic consume --to-end copy-of-"+topic) {
			t.Errorf("the restored copy of %s differs", topic)
		}
	}
	s.run("backup create")
	s.run("backup verify")
}

func recordSecuredNode(t *testing.T, r e2e.Release, archive, facts string) {
	s := &securedNode{t: t, dir: t.TempDir(), program: r.Binary(t)}
	must := e2e.CommandLine{T: t}.Must
	must(os.WriteFile(s.path("backup.key"), []byte(strings.Repeat("k", 32)), 0o600))
	s.start("data", "bucket")
	secure := &e2e.Securing{T: t, Dir: s.path("security"), Servers: s.Addr}
	e2e.MustRun(t, "", s.program, secure.Args("--client", "app")...)
	e2e.MustRun(t, "", s.program, secure.Args("--finish", "--force")...)
	s.run("acl add --principal User:app --operation read --topic kept")
	s.run("quota set producer_byte_rate=1000 --user app")
	s.run("topic create kept --config retention.ms=-1")
	s.run("topic create tiered --config retention.ms=-1 --config remote.storage.enable=true " +
		"--config segment.bytes=1048576 --config local.retention.bytes=1")
	for point := range 2 {
		cl := e2e.Client(t, []string{s.Addr},
			append(secure.Login("admin"), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
		for i := range 8 {
			for _, topic := range []string{"kept", "tiered"} {
				value := strings.Repeat(fmt.Sprintf("%6s %d %d,", topic, point, i), 30_000)
				must(cl.ProduceSync(e2e.Within(t), &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr())
			}
		}
		e2e.Eventually(t, time.Minute, "records that only the bucket has", func() error {
			starts, err := kadm.NewClient(cl).ListLocalLogStartOffsets(e2e.Within(t), "tiered")
			if start, _ := starts.Lookup("tiered", 0); start.Offset <= int64(8*point) {
				return errors.Join(err, fmt.Errorf("the local log starts at %d", start.Offset))
			}
			return nil
		})
		cl.Close()
		s.run("topic consume kept --to-end --group readers")
		s.run("backup create")
		s.Stopped(t)
		s.start("data", "bucket")
	}
	e2e.Eventually(t, time.Minute, "a kept file", func() error {
		if kept, _ := filepath.Glob(s.path("data/wal/*.data")); len(kept) == 0 {
			s.Stopped(t) // each start begins a file, and the log retires the oldest ones
			s.start("data", "bucket")
			s.run("topic consume kept --to-end")
			return errors.New("there is none")
		}
		return nil
	})
	s.observe().record(t, facts)
	s.Kill()
	properties, _ := filepath.Glob(s.path("security/*.properties")) // they hold absolute paths
	for _, name := range properties {
		must(os.Remove(name))
	}
	must(e2e.PackDir(s.dir, archive))
}
