package api

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/env"
)

// stopped is a clock that stands where the test puts it.
type stopped struct {
	env.Clock
	at time.Duration
}

func (s *stopped) Monotonic() time.Duration { return s.at }

// TestNoLeaderLine: requests that find no leader are logged at most once a second.
func TestNoLeaderLine(t *testing.T) {
	var log bytes.Buffer
	clock := &stopped{}
	node := &actors.Node{Env: &env.Env{Clock: clock, Log: slog.New(slog.NewTextHandler(&log, nil))}}
	s, c := &Shared{}, &Call{Client: &Client{Node: node}}
	for _, step := range []struct {
		at    time.Duration
		lines int
	}{{0, 1}, {999 * time.Millisecond, 1}, {time.Second, 2}, {time.Minute, 3}} {
		clock.at = step.at
		for range 100 {
			s.noLeader(c, &cluster.Partition{Group: 7})
		}
		if n := strings.Count(log.String(), `msg="No leader elected yet" raft_group=7`); n != step.lines || strings.Count(log.String(), "\n") != n {
			t.Fatalf("after %v, not %d lines:\n%s", step.at, step.lines, &log)
		}
	}
}
