package api

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/node/loglimit"
	"chronik/wal"
)

const (
	// longLeaderGap is how long requests must find no leader before that is a warning. An election takes less.
	longLeaderGap = 10 * time.Second
	// A gap is forgotten after leaderGapKept without a logged request, and all are once there are maxLeaderGaps.
	leaderGapKept = time.Minute
	maxLeaderGaps = 1000
)

// leaderGaps remembers since when requests have found no leader for a partition. It sees only the logged requests.
type leaderGaps struct {
	lines loglimit.Limiter

	mu   sync.Mutex
	gaps map[wal.GroupID]leaderGap
}

type leaderGap struct {
	term        wal.Term      // of the last known leader; an election starts a new gap
	first, last time.Duration // monotonic
}

// observe records a request that found no leader, and returns the known length of the gap.
func (l *leaderGaps) observe(g wal.GroupID, term wal.Term, now time.Duration) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	gap, known := l.gaps[g]
	if !known || gap.term != term || now-gap.last > leaderGapKept {
		gap = leaderGap{term: term, first: now}
	}
	if l.gaps == nil || len(l.gaps) >= maxLeaderGaps {
		l.gaps = map[wal.GroupID]leaderGap{}
	}
	gap.last = now
	l.gaps[g] = gap
	return now - gap.first
}

// noLeader logs that a request found no leader, unless the node has logged that within a second.
func (s *Shared) noLeader(c *Call, p *cluster.Partition) {
	now := c.Env().Clock.Monotonic()
	if _, ok := s.leaderGaps.lines.Allow(now); !ok {
		return
	}
	gap := s.leaderGaps.observe(p.Group, c.View().Leader(p.Group).Term, now)
	level := slog.LevelInfo
	if gap >= longLeaderGap {
		level = slog.LevelWarn
	}
	topic := ""
	if t := c.Image().ByGroup[p.Group].Topic; t != nil {
		topic = t.Name
	}
	c.Env().Log.Log(context.Background(), level, NoLeaderText, "raft_group", uint64(p.Group), "topic", topic,
		"partition", int32(p.Index), "duration", gap.Round(time.Second))
}
