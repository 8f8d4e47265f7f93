//go:build e2e

package objectstore

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestRestoreWithLostKey: the config file names a key that is gone. On request, all but the credentials comes back.
func TestRestoreWithLostKey(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	dir := t.TempDir()
	key, source := filepath.Join(dir, "key"), "file://"+filepath.Join(dir, "lost")
	config := e2e.ConfigFile(t, "backup.encryption.key.file="+key)
	lost := e2e.StartStandalone(t, "--config", config, "--object-store", source)
	c := e2e.CommandLine{T: t, Addrs: []string{lost.Addr}}
	c.Must(os.WriteFile(key, []byte(strings.Repeat("k", 32)), 0o600))
	c.Run("topic create t")
	c.Pipe("hello\n", "topic produce t")
	c.Pipe("a-long-password\n", "user create app --password-file /dev/stdin")
	c.Run("backup create")
	c.Run("backup restore-topic t --as u --partial --config retention.ms=123456789")
	if out := c.Run("topic describe u"); !strings.Contains(out, "123456789") {
		t.Errorf("--config was ignored:\n%s", out)
	}
	lost.Kill()
	c.Must(os.Remove(key))

	flags := []string{"--config", config, "--restore-from", source, "--object-store", source + "-2"}
	refused := e2e.StandaloneIn(t, filepath.Join(dir, "data"), flags...)
	refused.Damaged = true // it has no cluster to verify
	refused.Launch(t)
	refused.WaitLine(t, "add --restore-unsecured", time.Minute)
	refused.WaitExit(t, time.Minute)
	restored := e2e.StartStandalone(t, append(flags, "--restore-unsecured", "--restore-partial")...)
	restored.WaitLine(t, "has no credentials", time.Minute)
	e2e.CommandLine{T: t, Addrs: []string{restored.Addr}}.Prints("hello\n", "topic consume t --to-end")
}
