package actors

import (
	"log/slog"
	"testing"
	"unsafe"

	"github.com/VictoriaMetrics/metrics"
	"github.com/asynkron/protoactor-go/actor"
)

func TestWatchFindsAStuckActor(t *testing.T) {
	r := NewRuntime(metrics.NewSet(), slog.New(slog.DiscardHandler), func(why string) { panic(why) })
	entered, release := make(chan struct{}), make(chan struct{})
	defer close(release)
	spawn := func() *actor.PID {
		return r.System.Root.Spawn(r.Props(KindCleaner, func() actor.Actor {
			return actor.ReceiveFunc(func(ctx actor.Context) {
				if ctx.Message() == "block" {
					close(entered)
					<-release
				}
			})
		}))
	}
	stuck := spawn()
	spawn()
	r.System.Root.Send(stuck, "block")
	<-entered
	for round := range 2 {
		r.System.Root.Send(stuck, "unseen")
		r.Watch.Start()
		for range 3 {
			r.System.Root.Send(stuck, "seen")
		}
		got, depth := r.Watch.Stop(), 4*(round+1)
		if len(got) != 1 || !got[0].PID.Equal(stuck) || got[0].Kind != KindCleaner || got[0].Received != 3 ||
			got[0].Depth != depth || got[0].Peak != depth {
			t.Fatalf("round %d: %+v", round, got)
		}
	}
	if size := unsafe.Sizeof(mailbox{}); size > 112 {
		t.Errorf("a mailbox has grown to %d bytes, which every idle partition pays for", size)
	}
}
