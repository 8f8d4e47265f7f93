//go:build e2e

package simtest

import (
	"bytes"
	"context"
	"slices"
	"strings"

	"chronik/actors/actortest"
	"chronik/actors/cluster"
	"chronik/actors/objectstore"
)

func (w fixture) prefix() string { return w.c.Nodes[0].Settings.ObjectStore }

func (w fixture) bucket() objectstore.Store { return w.c.Objects.At(w.prefix()) }

func (w fixture) files() []string {
	return actortest.StoredKeys(w.c.Objects.At(w.c.Nodes[0].Settings.ObjectStore), cluster.TablesDir)
}

func (w fixture) filesWith(suffix string) []string {
	return slices.DeleteFunc(w.files(), func(key string) bool { return !strings.HasSuffix(key, suffix) })
}

// filesOf returns the files with an extension, newest first.
func (w fixture) filesOf(ext string) []string {
	keys := slices.DeleteFunc(w.files(), func(key string) bool { return key[strings.Index(key, ".")+1:] != ext })
	slices.Reverse(keys)
	return keys
}

// contents returns the files of the tables whose keys have a suffix.
func (w fixture) contents(suffix string) map[string][]byte {
	all := map[string][]byte{}
	for _, key := range w.filesWith(suffix) {
		all[key], _ = w.bucket().Get(w.t.Context(), key, 1<<20)
	}
	return all
}

// objects returns everything in the cluster's prefix.
func (w fixture) objects() map[string][]byte {
	all := map[string][]byte{}
	err := objectstore.Walk(w.t.Context(), w.bucket(), "", func(o objectstore.Object) (err error) {
		all[o.Key], err = w.bucket().Get(w.t.Context(), o.Key, o.Size)
		return err
	})
	if err != nil {
		w.t.Fatal(err)
	}
	return all
}

func (w fixture) store(files map[string][]byte) {
	for key, data := range files {
		if err := w.bucket().Put(w.t.Context(), key, int64(len(data)), bytes.NewReader(data)); err != nil {
			w.t.Fatal(err)
		}
	}
}

func (w fixture) remove(keys ...string) {
	for _, key := range keys {
		if err := w.bucket().Delete(w.t.Context(), key); err != nil {
			w.t.Fatal(err)
		}
	}
}

// deleteObjects deletes the objects of the cluster's prefix, except the tables if keepTables is set.
func (w fixture) deleteObjects(keepTables bool) {
	err := objectstore.Walk(w.t.Context(), w.bucket(), "", func(o objectstore.Object) error {
		if keepTables && strings.HasPrefix(o.Key, cluster.TablesDir) {
			return nil
		}
		return w.bucket().Delete(w.t.Context(), o.Key)
	})
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w fixture) keepOnlyTables() { w.deleteObjects(true) }

func (w fixture) emptyPrefix() { w.deleteObjects(false) }

// failTables makes requests for tables fail.
func (w fixture) failTables(err error, ops ...objectstore.Operation) {
	w.c.Objects.Before = func(_ *actortest.Node, _ string, op objectstore.Operation, key string) error {
		if strings.HasPrefix(key, cluster.TablesDir) && slices.Contains(ops, op) {
			return err
		}
		return nil
	}
}

func (w fixture) failWrites(suffix string) {
	w.c.Objects.Before = func(_ *actortest.Node, _ string, op objectstore.Operation, key string) error {
		if op == objectstore.OpPut && strings.HasSuffix(key, suffix) {
			return objectstore.ErrUnavailable
		}
		return nil
	}
}

// keepOldFiles stands for the delete delay, or for a restore point.
func (w fixture) keepOldFiles() { w.failTables(objectstore.ErrUnavailable, objectstore.OpDelete) }

// healStore ends the faults that a test has injected.
func (w fixture) healStore() { w.c.Objects.Before = nil }

// writableFiles lets a test commit a version, as another coordinator would.
type writableFiles struct{ actortest.TableFiles }

func (f writableFiles) Write(name string, data []byte) error {
	return f.Store.Put(context.Background(), f.Dir+name, int64(len(data)), bytes.NewReader(data))
}
