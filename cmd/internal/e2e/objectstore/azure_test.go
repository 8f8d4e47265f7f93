//go:build e2e

package objectstore

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/sas"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/storetest"
	"chronik/cmd/internal/e2e"
)

const azureKey = "AZURE_STORAGE_KEY=" + e2e.AzureKey

func TestAzurite(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	a := e2e.StartAzurite(t)
	t.Run("two writers", func(t *testing.T) { azureTwoWriters(t, a.Open(t, a.URL("writers"), azureKey)) })
	t.Run("credentials", func(t *testing.T) { azureCredentials(t, a) })
	t.Run("tiered topic and restore", func(t *testing.T) { azureRestore(t, a) })
	t.Run("move to another account", func(t *testing.T) { azureMove(t, a) })
	t.Run("archive tier", func(t *testing.T) { azureArchive(t, a) })
	t.Run("conformance", func(t *testing.T) {
		sizes := storetest.Sizes{Objects: suite.Size(t, 100, 1010), Bytes: multipartBytes}
		storetest.Conformance(t, a.Open(t, a.URL("a/b"), azureKey), sizes)
	})
}

// interruption runs when a body has been read that far.
type interruption func()

func (f interruption) Read([]byte) (int, error) {
	f()
	return 0, io.EOF
}

// azureTwoWriters has a second writer commit a blob while the first has staged one of its two blocks.
func azureTwoWriters(t *testing.T, store objectstore.Store) {
	ctx, first := t.Context(), storetest.Content(multipartBytes)
	for key, second := range map[string][]byte{"same": first, "other": make([]byte, multipartBytes)} {
		overtake := interruption(func() {
			if _, err := store.Stat(ctx, key); !errors.Is(err, objectstore.ErrNotFound) {
				t.Errorf("%s is visible before its commit: %v", key, err)
			}
			if err := store.Put(ctx, key, multipartBytes, bytes.NewReader(second)); err != nil {
				t.Error(err)
			}
		})
		const split = multipartBytes - 10
		putErr := store.Put(ctx, key, multipartBytes, io.MultiReader(bytes.NewReader(first[:split]), overtake, bytes.NewReader(first[split:])))
		want := first
		if key == "other" && objectstore.Retriable(putErr) {
			want, putErr = second, nil
		}
		if got, err := store.Get(ctx, key, multipartBytes); putErr != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: the blob is not that of the last successful writer (%v, %v)", key, putErr, err)
		}
	}
}

func azureCredentials(t *testing.T, a *e2e.Azurite) {
	token := func(p sas.ContainerPermissions, life time.Duration) string {
		url, err := a.Client.GetSASURL(p, time.Now().Add(life), nil)
		if err != nil {
			t.Fatal(err)
		}
		_, query, _ := strings.Cut(url, "?")
		return "AZURE_STORAGE_SAS_TOKEN=" + query
	}
	all := sas.ContainerPermissions{Read: true, Write: true, Delete: true, List: true}
	for _, c := range []struct {
		url, credentials string
		kind             error
		remedy           string
	}{
		{a.URL("sas"), token(all, time.Hour), nil, ""},
		{a.URL("x"), token(all, -time.Hour), objectstore.ErrDenied, "AZURE_STORAGE_SAS_TOKEN"},
		{a.URL("x"), token(sas.ContainerPermissions{Tag: true}, time.Hour), objectstore.ErrDenied, "may list, read, write and delete"},
		{a.URL("x"), "AZURE_STORAGE_KEY=d3Jvbmc=", objectstore.ErrDenied, "AZURE_STORAGE_KEY"},
		{"az://no-such-container/x", azureKey, objectstore.ErrMisconfigured, "create the container no-such-container"},
	} {
		ctx, store := t.Context(), a.Open(t, c.url, c.credentials)
		put := store.Put(ctx, "owner/x", 1, strings.NewReader("x"))
		_, list := store.List(ctx, objectstore.OwnerDir, "owner/a+b")
		_, stat := store.Stat(ctx, "owner/x")
		for i, err := range []error{put, list, stat, store.Delete(ctx, "owner/x")} {
			text := fmt.Sprint(err)
			if !errors.Is(err, c.kind) || !strings.Contains(text, c.remedy) || strings.Contains(text, "sig=") {
				t.Errorf("%s %s, request %d: got %v", c.url, c.credentials, i, err)
			}
		}
	}
}

// azureMove leaves one node on the old account, where the copied prefix has the same name and owner marker.
func azureMove(t *testing.T, a *e2e.Azurite) {
	nodes := e2e.NewCluster(t, 3, "--object-store", a.URL("moved"))
	start := func(accounts ...*e2e.Azurite) {
		for i, n := range nodes.Nodes {
			n.Env = accounts[i].Env()
			n.Launch(t)
		}
		for _, n := range nodes.Nodes {
			n.WaitLine(t, "object store available", time.Minute)
		}
	}
	await := func(code int, texts ...string) {
		e2e.Eventually(t, time.Minute, "the doctor's report", func() error {
			return e2e.CommandLine{T: t, Addrs: nodes.Addrs()}.Diagnosis(code, "--skip security,"+e2e.MachineChecks, texts...)
		})
	}
	start(a, a, a)
	nodes.StopAll(t)
	a.CopyToOther(t, "moved")
	start(a.Other, a.Other, a)
	await(2, "node 3 uses az://chronik@testaccount/moved, but node 1 uses az://chronik@otheraccount/moved", "the same account")

	late := nodes.Nodes[2]
	late.Stopped(t)
	late.Env = a.Other.Env()
	late.Restart(t)
	await(0)
}

func azureRestore(t *testing.T, a *e2e.Azurite) {
	config := e2e.ConfigFile(t, "remote.log.manager.task.interval.ms=200")
	start := func(prefix string, flags ...string) (*e2e.Node, e2e.CommandLine) {
		n := e2e.StandaloneIn(t, filepath.Join(t.TempDir(), "data"),
			slices.Concat([]string{"--config", config, "--object-store", a.URL(prefix)}, flags)...)
		n.Env = a.Env()
		n.Restart(t)
		return n, e2e.CommandLine{T: t, Addrs: []string{n.Addr}}
	}
	lost, c := start("lost")
	e2e.CreateTopic(t, c.Addrs, tieredTopic, 1, 1, e2e.TieredConfigs("segment.bytes", "1048576", "local.retention.bytes", "1"))
	client := c.Client(kgo.ProducerBatchCompression(kgo.NoCompression()))
	var want string
	for offset := range int64(4) {
		c.Must(client.ProduceSync(e2e.Within(t), &kgo.Record{Topic: tieredTopic, Value: []byte(tieredValue(offset))}).FirstErr())
		want += tieredValue(offset) + "\n"
	}
	e2e.Eventually(t, time.Minute, "records that are only in the container", func() error {
		offsets, err := kadm.NewClient(client).ListLocalLogStartOffsets(e2e.Within(t), tieredTopic)
		if local, _ := offsets.Lookup(tieredTopic, 0); err == nil && local.Offset < 2 {
			err = fmt.Errorf("%+v", local)
		}
		return err
	})
	check := func(c e2e.CommandLine) {
		t.Helper()
		if got := c.Run("topic consume --to-end", tieredTopic); got != want {
			t.Errorf("the topic has other records: %d bytes instead of %d", len(got), len(want))
		}
	}
	check(c)
	point, _ := c.CreateBackup()
	lost.Kill()

	verify := e2e.Start(t, "verify", t.TempDir(), a.Env(), e2e.Binary(t), "backup", "verify", point.ID, "--from", a.URL("lost"))
	if code := verify.WaitExit(t, time.Minute); code != 0 {
		t.Errorf("backup verify exited with %d: %q", code, verify.Lines())
	}
	restored, c := start("restored", "--restore-from", a.URL("lost"))
	restored.WaitLine(t, "restore complete", time.Minute)
	check(c)
	if log := fmt.Sprint(lost.Lines(), restored.Lines()); strings.Contains(log, e2e.AzureKey) {
		t.Errorf("the log has the key: %s", log)
	}
}

func azureArchive(t *testing.T, a *e2e.Azurite) {
	ctx, s := t.Context(), a.Open(t, a.URL("archive"), azureKey)
	if err := s.Put(ctx, "key", 1, strings.NewReader("x")); err != nil {
		t.Fatal(err)
	}
	for _, tier := range []blob.AccessTier{blob.AccessTierArchive, blob.AccessTierCool} {
		_, tierErr := a.Client.NewBlobClient("archive/key").SetTier(ctx, tier, nil)
		o, statErr := s.Stat(ctx, "key")
		page, listErr := s.List(ctx, "", "")
		if err := errors.Join(tierErr, statErr, listErr); err != nil {
			t.Fatal(err)
		}
		err, want := s.ReadAt(ctx, "key", make([]byte, 1), 0), tier == blob.AccessTierArchive
		if o.Archived != want || page.Objects[0].Archived != want || errors.Is(err, objectstore.ErrArchived) != want {
			t.Errorf("%s: %+v, %+v, %v", tier, o, page, err)
		}
	}
}
