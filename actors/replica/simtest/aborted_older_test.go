//go:build e2e

package simtest

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"path"
	"slices"
	"testing"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/actors/actortest/suite"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// older makes the directory of a stopped node one that an older version of the program left: the checkpoint names what was aborted, and
// there are no indexes.
func (a *account) older(m *rig.Machine) {
	a.t.Helper()
	b := a.manifest(m)
	le := binary.LittleEndian
	at := 16 + 2 + int(le.Uint16(b[16:])) + 16 + 8
	out := append([]byte(nil), b[:at+4]...)
	for range le.Uint32(b[at:]) {
		out = append(out, b[at+4:at+4+49]...)
		at += 49 + 29 + 16
	}
	at += 4 + 20 + 8
	raw := b[at+4:]
	var c map[string]any
	if err := json.Unmarshal(raw[1:], &c); err != nil {
		a.t.Fatal(err)
	}
	state := c["State"].(map[string]any)
	to := kafka.Offset(state["NextOffset"].(float64))
	list := []map[string]any{}
	sorted := slices.SortedFunc(slices.Values(a.txns), func(x, y *accountedTxn) int { return int(x.last - y.last) })
	for _, x := range sorted {
		if !x.commit && x.last >= 0 && x.last < to {
			list = append(list, map[string]any{"Producer": x.id, "First": x.first, "Last": x.last})
		}
	}
	state["Aborted"] = list
	delete(state, "AbortedTo")
	text, _ := json.Marshal(c)
	out = le.AppendUint32(out, uint32(len(text)+1))
	out = append(append(out, 2), text...)
	le.PutUint32(out[8:], 1)
	le.PutUint32(out[12:], crc32.Checksum(out[16:], crc32.MakeTable(crc32.Castagnoli)))
	dir := path.Join(rig.DataDir, "segments", fmt.Sprint(rig.Group))
	if err := wal.ReplaceFile(m.Disk, dir, "manifest", out); err != nil {
		a.t.Fatal(err)
	}
}

// TestAbortedByOlderVersion checks that transactions that were aborted before there were .txn files are still
// found, and later ones, too; also by replicas that copy, wherever their data is from.
func TestAbortedByOlderVersion(t *testing.T) {
	suite.Require(t, suite.Integration)
	for seed := range uint64(6) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			a := accounting(t, seed+1, 3, map[string]string{"retention.ms": "-1"})
			for range 150 {
				a.some()
			}
			a.RunFor(time.Second)
			for _, m := range a.Machines[:1+seed%3] {
				a.flush(m)
				m.Crash(0)
				a.older(m)
				m.Start()
				a.RunFor(2 * time.Second)
				a.check(m, 1)
			}
			for range 4 {
				m := a.Machines[a.Rand.IntN(3)]
				m.Crash(0)
				for range 100 {
					a.some()
				}
				a.RunFor(time.Second)
				m.Start()
				a.RunFor(2 * time.Second)
				a.check(m, 1)
			}
			for _, m := range a.Machines {
				a.flush(m)
				a.checkAgain(m)
			}
			if a.Violation != nil {
				t.Fatal(a.Violation)
			}
		})
	}
}
