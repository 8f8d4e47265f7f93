//go:build e2e

package release

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/actors/node/health/remedy"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/config"
)

// TestNotify stands in for systemd. Only one node of three runs, so there is no quorum.
func TestNotify(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c := e2e.CommandLine{T: t}
	unit := e2e.ReadText(t, filepath.Join(e2e.Root(), "cmd/chronik-server/deploy/deb/chronik.service"))
	if !strings.Contains(unit, "\nType=notify\nTimeoutStartSec=infinity\n") {
		t.Errorf("the unit does not wait for the start:\n%s", unit)
	}
	file := filepath.Join(t.TempDir(), "socket")
	for _, name := range []string{file, "@" + file} {
		socket, err := net.ListenPacket("unixgram", name)
		c.Must(err)
		t.Cleanup(func() { _ = socket.Close() })
		expect := func(want string) {
			t.Helper()
			c.Must(socket.SetReadDeadline(time.Now().Add(time.Minute)))
			message := make([]byte, 100)
			size, _, err := socket.ReadFrom(message)
			if err != nil || string(message[:size]) != want {
				t.Fatalf("got %q, want %q: %v", message[:size], want, err)
			}
		}
		n := e2e.NewCluster(t, 3).Nodes[0]
		n.Env = []string{"NOTIFY_SOCKET=" + name}
		n.Launch(t)
		expect("READY=1\n")

		// Neither a failed start nor a check reports readiness.
		for option, code := range map[string]int{"--log-level=info": 1, "--log-level=typo": 2, "--check-config": 0} {
			if r := c.Exec("", "env", slices.Concat(n.Env, []string{e2e.Binary(t), option}, n.Args)...); r.Code != code {
				t.Errorf("%s: %+v, want exit code %d", option, r, code)
			}
		}
		_, err = socket.WriteTo([]byte("end"), socket.LocalAddr())
		c.Must(err)
		expect("end")
	}
}

func TestErrorsReachJournal(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	const script = `JOURNAL_STREAM=$(stat -Lc %d:%i /dev/stderr) exec "$0" --check-config "$@"`
	for option, want := range map[string]string{"--log-level=typo": "<3>chronik-server: ", "--file-metadata": "<4>time="} {
		r := e2e.CommandLine{T: t}.Exec("", "sh", "-c", script, e2e.Binary(t), option, "--data-dir", t.TempDir())
		if !strings.Contains(r.Stderr, want) {
			t.Errorf("%s: no %q in %+v", option, want, r)
		}
	}
}

func TestCheckConfig(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c := e2e.CommandLine{T: t}
	n := e2e.StartStandalone(t)
	e2e.ServerCommand(t, "node 1 of cluster", append(slices.Clone(n.Args), "standalone", "--check-config")...)
	fresh := e2e.StandaloneIn(t, filepath.Join(t.TempDir(), "new"))
	e2e.ServerCommand(t, "would start empty", append(slices.Clone(fresh.Args), "--check-config")...)
	if _, err := os.Stat(fresh.Dir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the check has created the data directory: %v", err)
	}
	n.Stopped(t)
	for options, node := range map[string]*e2e.Node{
		"--override num.partitions=x":          n,
		"--override num.partitions=2000000000": n,
		"--node-id 2":                          n,
		"--bind-addr 192.0.2.1":                n,
		"--object-store file://" + n.Dir:       n,
		"--initial-users-file missing":         fresh,
		"--override audit.log.file=" + n.Dir:   n,

		"--metrics-tls --override ssl.keystore.location=missing": n,
	} {
		args := slices.Concat(node.Args, strings.Fields(options))
		check := c.Exec("", e2e.Binary(t), append(args, "--check-config")...)
		start := c.Exec("", e2e.Binary(t), args...)
		if check.Code == 0 || check.Code != start.Code {
			t.Errorf("%s:\ncheck: %+v\nstart: %+v", options, check, start)
		}
	}
}

// TestCheckConfigTriesEveryFile finds the settings for files by their names and descriptions, so that it also covers new ones.
func TestCheckConfigTriesEveryFile(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	n := e2e.StartStandalone(t)
	unusable := filepath.Join(e2e.Binary(t), "unusable") // not even root can create it
	settings := []string{"--override=sasl.oauthbearer.jwks.endpoint.url=file:"}
	for _, o := range config.Options {
		if strings.HasPrefix(o.Value, "FILE") {
			settings = append(settings, "--"+o.Name+"=")
		}
	}
	namesFile := regexp.MustCompile(`^\S+\.(files?|location|path) |^\S+ (\w+ )?[Ff]iles? (with|for|of|that|from) `)
	for _, c := range config.DescribeBroker(config.Default()) {
		takesText := c.Type == config.TypeString || c.Type == config.TypeList
		if takesText && namesFile.MatchString(c.Name+" "+c.Doc) && config.IgnoredBrokerConfigs(map[string]string{c.Name: ""}) == nil {
			settings = append(settings, "--override="+c.Name+"=")
		}
	}
	if !slices.Contains(settings, "--override=audit.log.file=") {
		t.Fatalf("found only %q", settings)
	}
	optional := regexp.MustCompile(`ssl\.|jwks|initial-users|link-token`)
	for _, setting := range settings {
		r := e2e.CommandLine{T: t}.Exec("", e2e.Binary(t), slices.Concat(n.Args, []string{setting + unusable, "--check-config"})...)
		if !strings.Contains(r.Stderr, unusable+": not a directory") || (r.Code == 0) != optional.MatchString(setting) {
			t.Errorf("%s: %+v", setting, r)
		}
	}
	e2e.ServerCommand(t, "are valid", slices.Concat(n.Args, []string{"--override=audit.log.file=new/audit", "--check-config"})...)
	if _, err := os.Stat(filepath.Join(n.Dir, "new")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the check has created the audit log's directory: %v", err)
	}
}

// TestSingleNodesJoin follows the advice for machines that were started before they were configured.
func TestSingleNodesJoin(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	nodes := e2e.NewCluster(t, 3).Nodes
	for _, n := range nodes {
		alone := e2e.StandaloneIn(t, n.Dir)
		alone.Restart(t)
		e2e.CreateTopic(t, []string{alone.Addr}, fmt.Sprint("of-", n.ID), 1, 1, nil)
		alone.Stopped(t)
	}
	nodes[0].Restart(t)
	c := e2e.CommandLine{T: t, Addrs: []string{nodes[0].Addr}}
	for _, n := range nodes[1:] {
		advice := remedy.JoinCluster.With(fmt.Sprint(n.ID)).String()
		awaitFinding := func(want bool) {
			e2e.Eventually(t, time.Minute, "doctor's finding", func() error {
				r := c.Try("", "cluster doctor -o json")
				if !strings.Contains(r.Stdout, `"findings"`) || strings.Contains(r.Stdout, advice) != want {
					return fmt.Errorf("want %t, got %+v", want, r)
				}
				return nil
			})
		}
		awaitFinding(true)
		e2e.Refused(t, n.Args, advice)
		c.Must(os.Rename(n.Dir, n.Dir+".alone"))
		n.Restart(t)
		awaitFinding(false)
	}
	c.Run("cluster set-replication-factor --all 3")
	c.Run("topic describe of-1")
}

// TestSudoKeepsOwner runs each command that writes to a data directory as root, in the directories of another user.
func TestSudoKeepsOwner(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	const user, group = 4321, 4322
	c := e2e.CommandLine{T: t}
	usersDirectory := func() string {
		dir := t.TempDir()
		if err := os.Chown(dir, user, group); err != nil {
			e2e.Unavailable(t, "needs root")
		}
		return dir
	}
	check := func(command, dir string) {
		c.Must(filepath.Walk(dir, func(name string, info fs.FileInfo, err error) error {
			if err != nil {
				return err
			}
			if st := info.Sys().(*syscall.Stat_t); st.Uid != user || st.Gid != group {
				t.Errorf("after %s, %s belongs to %d:%d", command, name, st.Uid, st.Gid)
			}
			return nil
		}))
	}
	store := usersDirectory()
	n := e2e.StandaloneIn(t, usersDirectory(), "--object-store", "file://"+store+"/prefix")
	n.Restart(t)
	c.Addrs = []string{n.Addr}
	e2e.CreateTopic(t, c.Addrs, "t", 1, 1, nil)
	c.Pipe("hello\n", "topic produce t")
	c.CreateBackup()
	n.Stopped(t)
	check("a start", n.Dir)
	check("a backup", store)

	c.Must(os.Remove(filepath.Join(n.Dir, "wal", "00000001.wal")))
	c.Must(os.Remove(filepath.Join(n.Dir, "lock")))
	e2e.ServerCommand(t, "Repaired", "repair", n.Dir, "--accept-data-loss", "--single-node")
	check("repair", n.Dir)

	cluster := e2e.NewCluster(t, 2)
	survivor := cluster.Nodes[0].Dir
	c.Must(os.Rename(usersDirectory(), survivor))
	for _, n := range cluster.Nodes {
		n.Restart(t)
	}
	e2e.CreateTopic(t, cluster.Addrs(), "t", 1, 2, nil)
	for _, n := range cluster.Nodes {
		n.Kill()
	}
	e2e.ServerCommand(t, "Recovered", "recover", survivor, "--accept-data-loss")
	check("recover", survivor)

	// Without this capability, root would lock itself out by giving its files away.
	e2e.Needs(t, "setpriv")
	n = e2e.StandaloneIn(t, usersDirectory())
	c.Must(os.Chmod(n.Dir, 0o777))
	n.Before = []string{"setpriv", "--bounding-set=-dac_override", "--inh-caps=-dac_override"}
	n.Restart(t)
}
