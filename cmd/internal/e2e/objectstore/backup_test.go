//go:build e2e

package objectstore

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/objectstore/backend"
	"chronik/actors/objectstore/restorepoint"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/config"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
)

func TestBackupCommands(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	dir := t.TempDir()
	store := filepath.Join(dir, "store")
	audit := filepath.Join(dir, "audit")
	settings := filepath.Join(dir, "settings")
	write := func(name, text string) string {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}
	common := "audit.log.file=" + audit + "\nauthorizer.class.name=" + config.StandardAuthorizer +
		"\nallow.everyone.if.no.acl.found=true\n"
	n := e2e.StartStandalone(t, "--object-store", "file://"+store, "--config", write(settings, common))
	c := e2e.CommandLine{T: t, Addrs: []string{n.Addr}}
	c.Run("topic create t")
	c.Pipe("hello\n", "topic produce t")
	c.Fails(1, "no restore point", "backup verify")
	c.Prints("[]\n", "backup list -o json")
	c.Pipe("a-long-password\n", "user create secret-name --password-file /dev/stdin")

	first, warning := c.CreateBackup()
	if !strings.Contains(warning, "lacks users (1)") || len(first.Omitted) != 1 {
		t.Errorf("without a key: %+v, %q", first, warning)
	}
	if out := c.Try("", "cluster doctor").Stdout + c.Run("backup verify"); !strings.Contains(out, "lacks credentials") ||
		!strings.Contains(out, "without a key") {
		t.Errorf("doctor and verify:\n%s", out)
	}
	if points := e2e.Metric(t, n, "chronik_backup_points_total"); points != 1 ||
		e2e.Metric(t, n, "chronik_backup_age_seconds") < 0 {
		t.Errorf("the metrics count %d points, or know no age", points)
	}

	key := filepath.Join(dir, "key")
	write(settings, common+"backup.encryption.key.file="+key+"\n")
	n.Kill()
	n.Restart(t)
	c.Fails(1, "cannot read the backup key", "backup create")
	write(key, strings.Repeat("k", 32))
	second, warning := c.CreateBackup()
	if warning != "" || second.KeyID == "" || second.UploadedBytes != 0 {
		t.Errorf("with a key: %+v, %q", second, warning)
	}
	noPlainCredentials(t, store, "secret-name", first.ID, second.ID)
	if out := c.Run("backup list"); !strings.Contains(out, "omitted") || !strings.Contains(out, "key "+second.KeyID) {
		t.Errorf("backup list:\n%s", out)
	}
	c.Fails(2, "add --yes", "backup delete", first.ID)
	c.Fails(2, "an id looks like", "backup delete --yes ../../owner")
	c.Prints("deleted restore point "+first.ID+"\n", "backup delete --yes", first.ID)
	c.Fails(1, "does not exist", "backup delete --yes", first.ID)
	c.Run("backup verify")

	c.Run("acl add --principal User:ANONYMOUS --operation describe --cluster")
	c.Run("backup list")
	for _, command := range []string{"create", "verify", "delete --yes " + second.ID} {
		c.Fails(1, "CLUSTER_AUTHORIZATION_FAILED", "backup "+command)
	}
	deleteWithDescribe(t, n, second.ID)
	n.Signal(syscall.SIGTERM)
	n.WaitExit(t, time.Minute)
	if log := e2e.ReadText(t, audit); !strings.Contains(log, "backup-create") || !strings.Contains(log, first.ID) {
		t.Errorf("the audit log has:\n%s", log)
	}

	direct := func(code int, want string, args ...string) {
		t.Helper()
		r := c.Exec("", e2e.Binary(t), slices.Concat([]string{"backup"}, args, []string{"--from", "file://" + store})...)
		if r.Code != code || !strings.Contains(r.Stdout+r.Stderr, want) {
			t.Errorf("backup %q: %+v; want exit code %d and %q", args, r, code, want)
		}
	}
	direct(0, second.ID, "list")
	direct(0, "decrypt with key "+second.KeyID, "verify", second.ID, "--key-file", key)
	direct(0, "a restore needs key "+second.KeyID, "verify")
	if r := c.Exec("", e2e.Binary(t), "backup", "list", "--from", "file://"+store+"-typo"); r.Code != 1 {
		t.Errorf("a wrong URL: %+v", r)
	}
	direct(1, "encrypted with key \""+second.KeyID, "verify", "--key-file", write(key, strings.Repeat("x", 32)))
	packs, _ := filepath.Glob(filepath.Join(store, restorepoint.DataDir, first.ID, "pack-*"))
	if len(packs) != 1 {
		t.Fatalf("packs: %q", packs)
	}
	name := strings.TrimPrefix(packs[0], store+"/")
	write(packs[0], strings.Replace(e2e.ReadText(t, packs[0]), "hello", "jello", 1))
	direct(1, "corrupt: "+name, "verify")
	if err := os.Remove(packs[0]); err != nil {
		t.Fatal(err)
	}
	direct(1, "missing: "+name+"\n  affects t-0\n", "verify", "--quick")
}

func noPlainCredentials(t *testing.T, dir, secret string, ids ...string) {
	store, err := backend.Options{}.Open("file://" + dir)
	for _, id := range ids {
		var m *restorepoint.Manifest
		var c *restorepoint.Catalog
		if err == nil {
			m, err = restorepoint.Load(t.Context(), store, id)
		}
		if err == nil {
			c, err = m.ReadCatalog(t.Context(), store)
		}
		if err != nil || bytes.Contains(c.Public, []byte(secret)) ||
			(c.Sealed != nil && bytes.Contains(c.Sealed.Data, []byte(secret))) {
			t.Fatalf("point %s reveals a user, or cannot be read: %v", id, err)
		}
	}
}

// deleteWithDescribe sends a deletion in the request that needs only Describe.
func deleteWithDescribe(t *testing.T, n *e2e.Node, id string) {
	req := kmsg.NewPtrListPartitionReassignmentsRequest()
	req.UnknownTags.Set(extension.BackupAlter.Tag, fmt.Appendf(nil, `{"Op":"delete","Point":%q}`, id))
	resp, err := req.RequestWith(e2e.Within(t), e2e.Client(t, []string{n.Addr}))
	if err != nil || kerror.Code(resp.ErrorCode) != kerror.ClusterAuthorizationFailed {
		t.Errorf("a deletion with Describe: %+v, %v", resp, err)
	}
}
