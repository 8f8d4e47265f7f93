package main

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/actors/inprocess"
	"chronik/actors/objectstore/restorepoint"
)

func TestFailedVerificationIsShownUntilOnePasses(t *testing.T) {
	suite.Require(t, suite.Integration)
	store := t.TempDir()
	c, err := inprocess.Start(inprocess.Options{Dir: t.TempDir(), ObjectStore: "file://" + store})
	s := linkSide{T: t}
	s.must(err)
	defer c.Stop()
	s.addr = c.Addrs()[0]
	s.ok("topic create orders")
	s.writeRecords(order("hello"))
	s.ok("backup create")
	packs, _ := filepath.Glob(filepath.Join(store, restorepoint.DataDir, "*", "pack-*"))
	if len(packs) != 1 {
		t.Fatalf("packs: %q", packs)
	}
	intact, err := os.ReadFile(packs[0])
	s.must(err)
	s.must(os.WriteFile(packs[0], bytes.ReplaceAll(intact, []byte("hello"), []byte("jello")), 0o600))
	s.fails("backup verify", "missing or corrupt")
	s.warnings("backup verify --quick", "failed an earlier verification")
	s.ok("backup list", "manual,corrupt")
	for _, line := range []string{"backup list -o json", "backup verify --quick -o json"} {
		out, err := runLineTo(io.Discard, commands(), line, "--from", "file://"+store)
		if err != nil || !strings.Contains(out, `"failed_verification"`) {
			t.Errorf("%s --from: %v\n%s", line, err, out)
		}
	}

	s.must(os.WriteFile(packs[0], intact, 0o600))
	s.ok("backup verify")
	if out := s.expect(true, "backup list") + s.expect(true, "backup verify --quick -o json"); strings.Contains(out, "corrupt") {
		t.Error(out)
	}
}
