package actors_test

import (
	"testing"
	"time"

	"chronik/actors/actortest/stage"
	"chronik/actors/node/background"
	"chronik/actors/objectstore"
)

func TestUploadsDoNotWaitBehindDownloads(t *testing.T) {
	s := stage.New(t, 1)
	s.Passed = time.Second
	s.Node.Background.Committed(s.Monotonic(), time.Second, 0)
	verification := objectstore.PacersOf(s.Node.PacedTransfers(t.Context(), background.Download))
	upload := objectstore.PacersOf(s.Node.PacedTransfers(t.Context(), background.ReadBack))
	if verification.Read(64<<20) == 0 {
		t.Fatal("downloads are not paced")
	}
	if read, send := upload.Read(4<<20), upload.Send(32<<10); read > 0 || send > 0 {
		t.Errorf("an upload pauses for %v to read and for %v to send", read, send)
	}
}
