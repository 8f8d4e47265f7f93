//go:build e2e

package tables

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// laptop is a standalone node with a table in its data directory.
type laptop struct {
	e2e.CommandLine
	node *e2e.Node
}

func startLaptop(t *testing.T, program string) laptop {
	needsPyiceberg(t)
	n := e2e.StandaloneIn(t, filepath.Join(t.TempDir(), "data"))
	n.Program = program
	n.Restart(t)
	l := laptop{e2e.CommandLine{T: t, Addrs: []string{n.Addr}}, n}
	e2e.CreateTopic(t, l.Addrs, topic, 1, 1, tableConfigs())
	l.Pipe("a\nb\n", "topic produce "+topic)
	l.awaitRows(2)
	return l
}

func (l laptop) awaitRows(rows int64) {
	l.Helper()
	e2e.Eventually(l.T, 2*time.Minute, fmt.Sprint(rows, " rows"), func() error {
		table, err := listTable(l.T, l.Addrs)
		if err == nil && table.Rows != rows {
			err = fmt.Errorf("%+v", table)
		}
		return err
	})
}

// awaitLocation waits until the catalog points below a URL.
func (l laptop) awaitLocation(url string) {
	l.Helper()
	e2e.Eventually(l.T, 2*time.Minute, "a table at "+url, func() error {
		loaded, err := loadTable(l.node)
		if err == nil && !strings.HasPrefix(loaded.Metadata.Location, url+"/") {
			err = fmt.Errorf("%+v", loaded)
		}
		return err
	})
}

func (l laptop) reads(values string) {
	l.Helper()
	if out := siteOf(l.T, l.node).run(l.T, "readers.py", topic); !strings.HasSuffix(out, "values: "+values) {
		l.Fatalf("pyiceberg does not read %q:\n%s", values, out)
	}
}

// TestMovedDataDirectory checks that Iceberg's absolute paths follow a move without a new record, and that
// verify-log and repair leave tables alone.
func TestMovedDataDirectory(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	l := startLaptop(t, e2e.Binary(t))
	l.node.Stopped(t)
	moved := filepath.Join(t.TempDir(), "my data")
	l.Must(os.Rename(l.node.Dir, moved))
	l.node.MoveData(moved)
	l.node.Verify(t)
	e2e.MustRun(t, "", e2e.Binary(t), "repair", moved)
	l.node.Restart(t)
	l.awaitLocation("file://" + moved)
	l.reads("a b")

	l.node.Stopped(t)
	before := e2e.FingerprintDir(t, filepath.Join(moved, "tables"))
	l.Must(os.Remove(filepath.Join(moved, "wal", "00000001.wal")))
	e2e.ServerCommand(t, "Repaired", "repair", moved, "--accept-data-loss")
	if after := e2e.FingerprintDir(t, filepath.Join(moved, "tables")); after != before {
		t.Fatalf("the table was\n%s\nand is\n%s", before, after)
	}
}

func TestObjectStoreAddedLater(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	l := startLaptop(t, e2e.Binary(t))
	l.addStore(e2e.StartS3(t))
	l.awaitRows(3)
	l.Must(os.RemoveAll(filepath.Join(l.node.Dir, "tables")))
	l.reads("a b c")
}

// addStore restarts the node with the current program and an object store, and produces a third record.
func (l laptop) addStore(s3 *e2e.S3) {
	l.node.Stopped(l.T)
	l.node.Program = ""
	l.node.Args, l.node.Env = append(l.node.Args, "--object-store", s3.URL("lake")), s3.Env()
	l.node.Restart(l.T)
	l.Pipe("c\n", "topic produce "+topic)
}

// TestObjectStoreAddedBelowLevel6 follows the advice of the finding, which takes half a minute to appear.
func TestObjectStoreAddedBelowLevel6(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	l, s3 := startLaptop(t, e2e.FourthRelease.Binary(t)), e2e.StartS3(t)
	l.addStore(s3)

	var advice []string
	e2e.Eventually(t, 3*time.Minute, "the finding", func() error {
		report := l.Try("", "cluster doctor -o json").Stdout
		advice = regexp.MustCompile(`copy the table's files to s3://` + e2e.S3Bucket + `/(lake/(tables/\S+/)),`).FindStringSubmatch(report)
		if advice == nil {
			return fmt.Errorf("no advice in %s", report)
		}
		return nil
	})
	from := filepath.Join(l.node.Dir, advice[2])
	l.Must(fs.WalkDir(os.DirFS(from), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			_, err = s3.Client(t).FPutObject(t.Context(), e2e.S3Bucket, advice[1]+name, filepath.Join(from, name), minio.PutObjectOptions{})
		}
		return err
	}))
	l.Must(os.RemoveAll(filepath.Join(l.node.Dir, "tables")))

	l.awaitRows(3)
	l.reads("a b c")
	e2e.Eventually(t, time.Minute, "no finding", func() error { return l.Diagnosis(0, "--skip security,"+e2e.MachineChecks) })
}
