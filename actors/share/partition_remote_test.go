package share

import (
	"errors"
	"testing"
	"time"

	"chronik/actors/actortest/stage"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kerror"
)

// acquireRemote begins an acquisition whose records are in the object store.
func acquireRemote(s *stage.Stage, p *partition) {
	s.Hand(p, &message.ShareAcquire{ReplyTo: message.ReplyTo{PID: s.Self()}, Member: "m", MaxBytes: 1, MaxRecords: 1})
	to := message.Answered{Token: stage.Sent[message.Fetch](s).Token}
	s.Hand(p, &message.FetchReply{Answered: to, Remote: &message.RemoteRange{To: 10}})
}

func answerRemote(s *stage.Stage, p *partition, r *message.ColdRead) {
	r.Token = stage.Sent[message.ReadRemote](s).Token
	s.Hand(p, r)
}

func TestAcquisitionDoesNotWaitForADownload(t *testing.T) {
	s, p := reader(t, 0)
	acquireRemote(s, p)
	answerRemote(s, p, &message.ColdRead{Pending: true})
	download := s.Mail[0].(*message.AwaitRemote)
	if r := stage.Sent[message.ShareAcquireReply](s); r == nil || r.Reason != kerror.None || p.w.Next() != 0 {
		t.Fatalf("answered %+v; next is offset %d", r, p.w.Next())
	}
	s.Hand(p, &message.ShareWatch{ReplyTo: message.ReplyTo{PID: s.Self()}, Wait: time.Minute})
	if len(s.Mail) > 0 {
		t.Fatalf("during the download: %T", s.Mail[0])
	}
	s.Hand(p, &message.RemoteReady{Answered: message.Answered{Token: download.Token}, Ready: true})
	to := message.Answered{Token: stage.Sent[message.Fetch](s).Token}
	s.Hand(p, &message.FetchReply{Answered: to, Remote: &message.RemoteRange{To: 10}})
	if stage.Sent[message.ShareWatchReply](s) == nil {
		t.Fatal("the client is not woken after the download")
	}
	acquireRemote(s, p)
	answerRemote(s, p, &message.ColdRead{Batches: [][]byte{batch.Build(batch.Params{}, make([]batch.Record, 1))}})
	if r := stage.Sent[message.ShareAcquireReply](s); len(r.Acquired) != 1 || r.Acquired[0].First != 0 {
		t.Errorf("answered %+v", r)
	}
}

func TestStoreErrorIsReportedOnceInAWhile(t *testing.T) {
	s, p := reader(t, 0)
	for range 2 {
		acquireRemote(s, p)
		answerRemote(s, p, &message.ColdRead{Err: errors.New("down")})
		if r := stage.Sent[message.ShareAcquireReply](s); r.Reason != kerror.KafkaStorageError {
			t.Fatalf("answered %+v", r)
		}
		acquireRemote(s, p)
		if r := stage.Sent[message.ShareAcquireReply](s); r == nil || r.Reason != kerror.None || p.w.Next() != 0 {
			t.Fatalf("right after the error: %+v; next is offset %d", r, p.w.Next())
		}
		s.Passed += holeWait
	}
}
