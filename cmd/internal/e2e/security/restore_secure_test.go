//go:build e2e

package security

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestRestoreSecuredCluster: the clients' files work with the restored cluster, and nobody else gets in.
func TestRestoreSecuredCluster(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	dir := t.TempDir()
	key, source := filepath.Join(dir, "key"), "file://"+filepath.Join(dir, "lost")
	if err := os.WriteFile(key, []byte(strings.Repeat("k", 32)), 0o600); err != nil {
		t.Fatal(err)
	}
	config := e2e.ConfigFile(t, "backup.encryption.key.file="+key)
	lost := e2e.StartStandalone(t, "--config", config, "--object-store", source, "--advertised-addr", "localhost")
	c := e2e.CommandLine{T: t, Addrs: []string{lost.Addr}}
	c.Run("topic create t")
	c.Pipe("hello\n", "topic produce t")
	s := newSecuring(t, lost.Addr)
	s.Succeeds("")
	s.Succeeds("", "--finish", "--force")
	e2e.MustRun(t, "", e2e.Binary(t), s.AsAdmin("backup", "create")...)
	lost.Kill()

	flags := []string{"--config", config, "--restore-from", source, "--object-store", source + "-2"}
	open := e2e.NewCluster(t, 2, flags...)
	for _, n := range open.Nodes {
		n.Launch(t)
	}
	open.Nodes[0].WaitLine(t, "CHRONIK_CLUSTER_SECRET", time.Minute)
	open.Nodes[0].WaitExit(t, time.Minute)
	open.Nodes[1].Damaged = true // it has no cluster to verify
	open.Nodes[1].Kill()

	restored := e2e.NewCluster(t, 3, flags...)
	for _, n := range restored.Nodes {
		n.Env = []string{"CHRONIK_CLUSTER_SECRET=" + s.Read("cluster.secret")}
		n.Launch(t)
	}
	for _, n := range restored.Nodes {
		n.WaitLine(t, "restore complete", time.Minute)
		e2e.WantNoPlaintext(t, n)
	}
	s.Servers = restored.Bootstrap()
	s.Succeeds("was restored from", "--client", "app")
	if out := e2e.MustRun(t, "", e2e.Binary(t), s.AsAdmin("topic", "consume", "t", "--to-end")...); out != "hello\n" {
		t.Errorf("read %q", out)
	}
}

// TestRestoreDoesNotOpenSecuredCluster: a point without the credentials is restored only on request.
func TestRestoreDoesNotOpenSecuredCluster(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	source := "file://" + filepath.Join(t.TempDir(), "lost")
	lost := e2e.StartStandalone(t, "--object-store", source, "--advertised-addr", "localhost")
	s := newSecuring(t, lost.Addr)
	s.Succeeds("")
	s.Succeeds("", "--finish", "--force")
	e2e.MustRun(t, "", e2e.Binary(t), s.AsAdmin("backup", "create")...)
	lost.Kill()

	flags := []string{"--restore-from", source, "--object-store", source + "-2"}
	refused := e2e.StandaloneIn(t, filepath.Join(t.TempDir(), "data"), flags...)
	refused.Damaged = true // it has no cluster to verify
	refused.Launch(t)
	refused.WaitLine(t, "add --restore-unsecured", time.Minute)
	refused.WaitExit(t, time.Minute)
	e2e.StartStandalone(t, append(flags, "--restore-unsecured")...).WaitLine(t, "has no credentials", time.Minute)
}

func TestRestoreNeedsTheLostAuthorizer(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	source := "file://" + filepath.Join(t.TempDir(), "lost")
	lost := e2e.StartStandalone(t, "--object-store", source, "--config", e2e.ConfigFile(t, "super.users=User:ANONYMOUS",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"))
	e2e.CommandLine{T: t, Addrs: []string{lost.Addr}}.CreateBackup()
	lost.Kill()

	refused := e2e.StandaloneIn(t, t.TempDir(), "--restore-from", source, "--object-store", source+"-2")
	refused.Damaged = true // it has no cluster to verify
	refused.Launch(t)
	refused.WaitLine(t, "set authorizer.class.name", time.Minute)
	refused.WaitExit(t, time.Minute)
}
