package wal

import (
	"errors"
	"math/rand/v2"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/wal/internal/disktest"
	"chronik/wal/vfs"
	"chronik/wal/vfs/memfs"
)

// mixedLoad writes rounds to a log that may keep files, and does between them what the WAL writer does.
type mixedLoad struct {
	t     *testing.T
	log   *Log
	model model
	last  Index
	// zeroed is the number of files that were filled with zeros.
	zeroed int
}

func mixedOptions() Options { return Options{FileSize: 1 << 20, FirstFile: 64 << 10, Files: 4} }

func newMixedLoad(t *testing.T, disk vfs.FS) *mixedLoad {
	t.Helper()
	l, _ := mustOpen(t, disk, mixedOptions())
	l.Sharing().Enable()
	return &mixedLoad{t: t, log: l, model: model{}}
}

func (m *mixedLoad) head() *file { return m.log.files[len(m.log.files)-1] }

func (m *mixedLoad) write(rounds, size int) {
	m.t.Helper()
	for range rounds {
		m.last++
		w := Write{Group: 2, Entries: entriesOf(1, m.last, m.last, size), Release: &Position{m.last - 1, 1}}
		m.model.apply(w)
		mustCommit(m.t, m.log, w)
		if m.log.Due() {
			_, err := m.log.Reclaim()
			disktest.Must(m.t, err)
		}
		if s := m.log.MakeSpare(); s != nil {
			disktest.Must(m.t, errors.Join(s.Make(), s.full))
			m.log.KeepSpare(s)
			if !s.unwritten {
				m.zeroed++
			}
		}
	}
}

// untilUnwritten writes large entries, and claims their files, until the log has begun one that is only allocated.
func (m *mixedLoad) untilUnwritten() {
	m.t.Helper()
	for i := 0; !m.head().unwritten; i++ {
		m.write(1, 30_000)
		if i > 200 {
			m.t.Fatal("large entries are written to files of zeros")
		}
		m.head().shared.Claim()
	}
}

func TestSmallRoundsLeaveUnwrittenFile(t *testing.T) {
	t.Parallel()
	for name, room := range map[string]int64{"roomy": 0, "nearly full": 8 << 20} {
		disk := memfs.NewMem()
		disk.Capacity = room
		m := newMixedLoad(t, disk)
		m.untilUnwritten()
		gen, zeroed := m.log.Newest(), m.zeroed
		for range 5 {
			m.write(12, 100)
			m.write(1, 10_000)
		}
		if m.log.Newest() != gen || m.zeroed != zeroed {
			t.Errorf("%s: a few small rounds: generation %d to %d, %d new files of zeros",
				name, gen, m.log.Newest(), m.zeroed-zeroed)
		}
		m.write(20, 100)
		if left := m.log.Newest() > gen; left != (room == 0) || (left && (m.zeroed == zeroed || m.head().unwritten)) {
			t.Errorf("%s: left the file: %v; %d new files of zeros", name, left, m.zeroed-zeroed)
		}
		if m.log.slowHead() {
			t.Errorf("%s: the log still wants to leave its file", name)
		}
	}
}

// TestChangingLoad checks that no sequence of loads makes the log write more zeros than data, or lose an entry.
func TestChangingLoad(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	for seed := range uint64(10) {
		rng, disk := rand.New(rand.NewPCG(seed, 1)), memfs.NewMem()
		m := newMixedLoad(t, disk)
		for range 12 {
			m.untilUnwritten()
			m.write(rng.IntN(40), 100)
			m.write(rng.IntN(3), 30_000)
		}
		if files := int(m.log.Bytes / mixedOptions().FileSize); m.zeroed > files+2 {
			t.Errorf("seed %d: %d files of zeros for %d files of data", seed, m.zeroed, files)
		}
		_, found := mustOpen(t, disk.Crash(rng, 0), mixedOptions())
		if why := m.model.differ(found.Groups); why != "" {
			t.Errorf("seed %d: %s", seed, why)
		}
	}
}
