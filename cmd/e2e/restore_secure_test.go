package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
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
	config := configFile(t, "backup.encryption.key.file="+key)
	lost := StartStandalone(t, "--config", config, "--object-store", source, "--advertised-addr", "localhost")
	c := commandLine{t, []string{lost.Addr}}
	c.run("topic create t")
	c.pipe("hello\n", "topic produce t")
	s := newSecuring(t, lost.Addr)
	s.succeeds("")
	s.succeeds("", "--finish", "--force")
	mustRun(t, "", Binary(t), s.asAdmin("backup", "create")...)
	lost.Kill()

	flags := []string{"--config", config, "--restore-from", source, "--object-store", source + "-2"}
	open := NewCluster(t, 2, flags...)
	for _, n := range open.Nodes {
		n.launch(t)
	}
	open.Nodes[0].WaitLine(t, "CHRONIK_CLUSTER_SECRET", time.Minute)
	open.Nodes[0].WaitExit(t, time.Minute)
	open.Nodes[1].Damaged = true // it has no cluster to verify
	open.Nodes[1].Kill()

	restored := NewCluster(t, 3, flags...)
	for _, n := range restored.Nodes {
		n.Env = []string{"CHRONIK_CLUSTER_SECRET=" + s.read("cluster.secret")}
		n.launch(t)
	}
	for _, n := range restored.Nodes {
		n.WaitLine(t, "restore complete", time.Minute)
		wantNoPlaintext(t, n)
	}
	s.servers = restored.Bootstrap()
	s.succeeds("was restored from", "--client", "app")
	if out := mustRun(t, "", Binary(t), s.asAdmin("topic", "consume", "t", "--to-end")...); out != "hello\n" {
		t.Errorf("read %q", out)
	}
}

// TestRestoreDoesNotOpenSecuredCluster: a point without the credentials is restored only on request.
func TestRestoreDoesNotOpenSecuredCluster(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	source := "file://" + filepath.Join(t.TempDir(), "lost")
	lost := StartStandalone(t, "--object-store", source, "--advertised-addr", "localhost")
	s := newSecuring(t, lost.Addr)
	s.succeeds("")
	s.succeeds("", "--finish", "--force")
	mustRun(t, "", Binary(t), s.asAdmin("backup", "create")...)
	lost.Kill()

	flags := []string{"--restore-from", source, "--object-store", source + "-2"}
	refused := standaloneIn(t, filepath.Join(t.TempDir(), "data"), flags...)
	refused.Damaged = true // it has no cluster to verify
	refused.launch(t)
	refused.WaitLine(t, "add --restore-unsecured", time.Minute)
	refused.WaitExit(t, time.Minute)
	StartStandalone(t, append(flags, "--restore-unsecured")...).WaitLine(t, "has no credentials", time.Minute)
}

func TestRestoreNeedsTheLostAuthorizer(t *testing.T) {
	suite.Require(t, suite.Quick)
	t.Parallel()
	source := "file://" + filepath.Join(t.TempDir(), "lost")
	lost := StartStandalone(t, "--object-store", source, "--config", configFile(t, "super.users=User:ANONYMOUS",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"))
	commandLine{t, []string{lost.Addr}}.createBackup()
	lost.Kill()

	refused := standaloneIn(t, t.TempDir(), "--restore-from", source, "--object-store", source+"-2")
	refused.Damaged = true // it has no cluster to verify
	refused.launch(t)
	refused.WaitLine(t, "set authorizer.class.name", time.Minute)
	refused.WaitExit(t, time.Minute)
}
