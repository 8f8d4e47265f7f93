//go:build e2e

package objectstore

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/config"
)

func TestStoreCommands(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	dir := t.TempDir()
	store := filepath.Join(dir, "store")
	audit := filepath.Join(dir, "audit")
	settings := filepath.Join(dir, "settings")
	if err := os.WriteFile(settings, []byte("audit.log.file="+audit+"\nauthorizer.class.name="+
		config.StandardAuthorizer+"\nallow.everyone.if.no.acl.found=true\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	n := e2e.StartStandalone(t, "--object-store", "file://"+store, "--config", settings)
	c := e2e.CommandLine{T: t, Addrs: []string{n.Addr}}
	c.Run("topic create t")
	c.CreateBackup()
	c.Fails(2, "add --yes to give up file://"+store, "cluster detach-store")
	c.Fails(2, " in cluster ", "cluster take-over-store")
	c.Run("cluster detach-store --yes")
	c.Fails(1, "was detached", "backup create")
	c.Run("cluster take-over-store --yes")
	c.CreateBackup()

	c.Run("acl add --principal User:ANONYMOUS --operation describe --cluster")
	commands := []string{"detach-store", "take-over-store"}
	for _, command := range commands {
		c.Fails(1, "CLUSTER_AUTHORIZATION_FAILED", "cluster "+command+" --yes")
	}
	n.Signal(syscall.SIGTERM)
	n.WaitExit(t, time.Minute)
	for _, command := range commands {
		if log := e2e.ReadText(t, audit); !strings.Contains(log, command) {
			t.Errorf("the audit log lacks %s:\n%s", command, log)
		}
	}
}
