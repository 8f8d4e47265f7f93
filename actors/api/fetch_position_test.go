package api

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kerror"
)

func answerUnknownPosition(d *desk, code kerror.Code) {
	answer(d, func(_ *message.Fetch, to message.Answered) any {
		r := fetched(to, 0)
		r.Reason, r.UnknownPosition = code, true
		return r
	})
}

func TestFollowerSendsUnknownPositionsToTheLeader(t *testing.T) {
	for rack, want := range map[string][2]int32{"": {int32(kerror.NotLeaderOrFollower), -1}, "a": {0, 2}} {
		d := newRackedDesk(t)
		d.Node.View.SetLeader(partitionGroup, &cluster.Leadership{Term: 3, Leader: 2})
		req := fetchOf(1, 1000)
		req.Rack = rack
		d.request(11, req)
		answerUnknownPosition(d, kerror.NotLeaderOrFollower)
		if p := answeredFetch(t, d, 11).Topics[0].Partitions[0]; [2]int32{int32(p.ErrorCode), p.PreferredReadReplica} != want {
			t.Errorf("rack %q: %+v", rack, p)
		}
	}
}

func TestOnlyAConfirmedLeaderDeniesAPosition(t *testing.T) {
	for quorum, want := range map[kerror.Code]kerror.Code{kerror.None: kerror.OffsetOutOfRange, kerror.NotLeaderOrFollower: kerror.NotLeaderOrFollower} {
		d := newDesk(t)
		barrier := func(_ *message.ReadBarrier, to message.Answered) any {
			return &message.ReadBarrierReply{Answered: to, Reason: quorum}
		}
		d.request(4, fetchOf(1, 1000))
		answerUnknownPosition(d, kerror.OffsetOutOfRange)
		answer(d, barrier)
		if p := answeredFetch(t, d, 4).Topics[0].Partitions[0]; p.ErrorCode != int16(want) {
			t.Errorf("want %v, got %+v", want, p)
		}

		d.request(2, &kmsg.OffsetForLeaderEpochRequest{Topics: []kmsg.OffsetForLeaderEpochRequestTopic{
			{Topic: "t", Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{LeaderEpoch: 9}}}}})
		answer(d, func(_ *message.FindEpochEnd, to message.Answered) any {
			return &message.FindEpochEndReply{Answered: to, Future: true}
		})
		answer(d, barrier)
		resp := kmsg.OffsetForLeaderEpochResponse{Version: 2}
		if err := resp.ReadFrom(d.answers[1][4:]); err != nil || resp.Topics[0].Partitions[0].ErrorCode != int16(quorum) {
			t.Errorf("want %v, got %+v, %v", quorum, resp, err)
		}
	}
}
