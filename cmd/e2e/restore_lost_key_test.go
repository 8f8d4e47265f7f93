package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
)

// TestRestoreWithLostKey: the config file names a key that is gone. On request, all but the credentials comes back.
func TestRestoreWithLostKey(t *testing.T) {
	suite.Require(t, suite.Quick)
	t.Parallel()
	dir := t.TempDir()
	key, source := filepath.Join(dir, "key"), "file://"+filepath.Join(dir, "lost")
	config := configFile(t, "backup.encryption.key.file="+key)
	lost := StartStandalone(t, "--config", config, "--object-store", source)
	c := commandLine{t, []string{lost.Addr}}
	c.must(os.WriteFile(key, []byte(strings.Repeat("k", 32)), 0o600))
	c.run("topic create t")
	c.pipe("hello\n", "topic produce t")
	c.pipe("a-long-password\n", "user create app --password-file /dev/stdin")
	c.run("backup create")
	c.run("backup restore-topic t --as u --partial --config retention.ms=123456789")
	if out := c.run("topic describe u"); !strings.Contains(out, "123456789") {
		t.Errorf("--config was ignored:\n%s", out)
	}
	lost.Kill()
	c.must(os.Remove(key))

	flags := []string{"--config", config, "--restore-from", source, "--object-store", source + "-2"}
	refused := standaloneIn(t, filepath.Join(dir, "data"), flags...)
	refused.Damaged = true // it has no cluster to verify
	refused.launch(t)
	refused.WaitLine(t, "add --restore-unsecured", time.Minute)
	refused.WaitExit(t, time.Minute)
	restored := StartStandalone(t, append(flags, "--restore-unsecured", "--restore-partial")...)
	restored.WaitLine(t, "has no credentials", time.Minute)
	commandLine{t, []string{restored.Addr}}.prints("hello\n", "topic consume t --to-end")
}
