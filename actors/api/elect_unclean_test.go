package api

import (
	"testing"

	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

func TestBestSurvivor(t *testing.T) {
	five := []uint64{1, 2, 3, 4, 5}
	log := func(id wal.ReplicaID, term wal.Term, index wal.Index, voters, outgoing []uint64) *message.ReplicaLog {
		return &message.ReplicaLog{Replica: id, Last: wal.Position{Index: index, Term: term}, Voters: voters,
			Outgoing: outgoing}
	}
	type logs = []*message.ReplicaLog
	for name, c := range map[string]struct {
		logs   logs
		silent []kafka.NodeID
		want   wal.ReplicaID
		code   kerror.Code
	}{
		"longer log": {logs: logs{log(1, 2, 5, five, nil), log(2, 2, 9, five, nil)}, want: 2},
		"newer term": {logs: logs{log(1, 2, 9, five, nil), log(2, 3, 5, five, nil)}, want: 2},
		"empty replacement": {logs: logs{log(6, 0, 0, five, nil), log(7, 0, 0, five, nil), log(2, 1, 1, five, nil)},
			want: 2},
		"half of a joint": {logs: logs{log(1, 2, 9, []uint64{1}, five)}, want: 1},
		"majority": {logs: logs{log(1, 2, 5, five, nil), log(2, 2, 5, five, nil), log(3, 2, 5, five, nil)},
			code: kerror.ElectionNotNeeded},
		"leader":  {logs: logs{{Replica: 1, Leading: true, Voters: five}}, code: kerror.ElectionNotNeeded},
		"nobody":  {code: kerror.EligibleLeadersNotAvailable},
		"stalled": {logs: logs{log(1, 2, 5, five, nil)}, silent: []kafka.NodeID{2}, code: kerror.RequestTimedOut},
	} {
		e := &uncleanElection{logs: c.logs, silent: c.silent}
		got := wal.ReplicaID(0)
		if best := e.best(); best != nil {
			got = best.Replica
		}
		if got != c.want || e.code != c.code {
			t.Errorf("%s: replica %d, %v; want %d, %v", name, got, e.code, c.want, c.code)
		}
	}
}
