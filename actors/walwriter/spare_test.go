package walwriter

import (
	"testing"

	"chronik/actors/actortest/stage"
	"chronik/actors/message"
	"chronik/wal"
)

// TestRoundsGoOnBesideSpareFile: creating the next file takes as long as writing all of it. No round waits
// for that while the present file has space.
func TestRoundsGoOnBesideSpareFile(t *testing.T) {
	st, w := newWriter(t)
	log := w.log
	token := uint64(0)
	// round makes one write durable, and returns the spare file that the log asked for meanwhile.
	round := func() *wal.SpareFile {
		t.Helper()
		token++
		st.Hand(w, &message.WriteLog{Owner: st.Self(), Token: token, Write: wal.Write{Group: 5, HardState: &wal.HardState{Term: wal.Term(token)}}})
		st.Hand(w, flushMessage)
		f := stage.Sent[flight](st)
		if f == nil {
			t.Fatalf("write %d is not on its way to the disk", token)
		}
		if err := f.round.Write(); err != nil {
			t.Fatal(err)
		}
		st.Hand(w, f)
		mail := st.Mail
		if d := stage.Sent[message.WriteDone](st); d == nil || d.Token != token {
			t.Fatalf("write %d was not answered: %+v", token, d)
		}
		st.Mail = mail
		return stage.Sent[wal.SpareFile](st)
	}
	spare := round()
	if spare == nil {
		t.Fatal("no file is made ahead of a small first one")
	}
	if again := round(); again != nil {
		t.Error("a second one is made beside it")
	}
	if err := spare.Make(); err != nil {
		t.Fatal(err)
	}
	w.lent = true
	st.Hand(w, spare)
	if !log.Making() {
		t.Error("it was put into a log that is lent")
	}
	w.lent = false
	w.keep(st)
	if log.Making() || log.Full() || log.MakeSpare() != nil {
		t.Error("it was not put into the ring")
	}
}
