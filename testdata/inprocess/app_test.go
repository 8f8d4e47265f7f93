// Package app is an application's test, as it was written against the first release. TestFromAnotherModule in
// actors/inprocess runs it in a module of its own. It must keep compiling unchanged.
package app

import (
	"log/slog"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/inprocess"
)

// The public API of the first release.
var (
	_ func(inprocess.Options) (*inprocess.Cluster, error) = inprocess.Start
	_ interface {
		Addrs() []string
		StopNode(id int) error
		Restart(id int) error
		Stop()
	} = (*inprocess.Cluster)(nil)
)

func TestRecordSurvivesRestart(t *testing.T) {
	c, err := inprocess.Start(inprocess.Options{
		Dir:     t.TempDir(),
		Nodes:   1,
		Configs: map[string]string{"num.partitions": "2"},
		Log:     slog.New(slog.DiscardHandler),
		Fatal:   func(node int, why string) { t.Errorf("node %d: %s", node, why) },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Stop()
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...), kgo.AllowAutoTopicCreation(), kgo.DefaultProduceTopic("t"))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if err := cl.ProduceSync(t.Context(), kgo.StringRecord("hello")).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if err := c.StopNode(1); err != nil {
		t.Fatal(err)
	}
	if err := c.Restart(1); err != nil {
		t.Fatal(err)
	}
	consumer, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...), kgo.ConsumeTopics("t"))
	if err != nil {
		t.Fatal(err)
	}
	defer consumer.Close()
	if got := consumer.PollFetches(t.Context()).Records(); len(got) != 1 || string(got[0].Value) != "hello" {
		t.Fatalf("read %v", got)
	}
}
