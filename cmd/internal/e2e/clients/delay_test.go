//go:build e2e

package clients

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/internal/e2e"
)

// TestDelayedTopic reads a topic with delivery.delay.ms with unchanged Java and librdkafka consumers.
func TestDelayedTopic(t *testing.T) {
	suite.Require(t, suite.Integration)
	suite.Alone(t)
	e2e.Needs(t, "kcat")
	const delay = 2 * time.Second
	addr := e2e.StartStandalone(t).Addr
	cli := e2e.CommandLine{T: t, Addrs: []string{addr}}
	e2e.CreateTopic(t, cli.Addrs, "later", 1, -1, map[string]*string{"delivery.delay.ms": new("2000")})
	fromEarliest(t, cli.Addrs, "sharers")
	cl := cli.Client(kgo.DefaultProduceTopic("later"))
	adm := kadm.NewClient(cl)
	send := func(value string) time.Time {
		sent := time.Now()
		cli.Must(cl.ProduceSync(t.Context(), &kgo.Record{Value: []byte(value), Timestamp: sent.Add(-time.Hour)}).FirstErr())
		return sent
	}
	setDelay := func(topic, ms string) error {
		r, err := adm.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "delivery.delay.ms", Value: &ms}}, topic)
		cli.Must(err)
		return r[0].Err
	}
	kcat := func(from string) *e2e.Process {
		return e2e.Start(t, "kcat", "", nil, "kcat", "-b", addr, "-C", "-u", "-t", "later", "-o", from, "-X", "auto.offset.reset=error")
	}
	consumers := []*e2e.Process{
		kcat("beginning"),
		e2e.StartJava(t, "kafka-console-consumer", "--bootstrap-server", addr, "--topic", "later", "--partition", "0",
			"--offset", "earliest", "--isolation-level", "read_committed"),
		e2e.StartJava(t, "kafka-console-share-consumer", "--bootstrap-server", addr, "--topic", "later", "--group", "sharers"),
	}
	send("first")
	for _, c := range consumers {
		c.WaitLine(t, "^first$", time.Minute)
	}
	sent := send("second")
	var all sync.WaitGroup
	for _, c := range consumers {
		all.Go(func() {
			_, err := c.Await("^second$", time.Minute)
			late := time.Since(sent) - delay
			t.Logf("%s: %v late", c.Name, late)
			if err != nil || late < 0 || (suite.Timed(t) && late > 100*time.Millisecond) {
				t.Errorf("%s got the record %v late: %v", c.Name, late, err)
			}
		})
	}
	all.Wait()

	// What waits is no lag, and a consumer that starts at the end does not skip it.
	cli.Must(setDelay("later", "3600000"))
	var offsets kadm.Offsets
	offsets.AddOffset("later", 0, 1, -1)
	cli.Must(adm.CommitAllOffsets(t.Context(), "g", offsets))
	send("third")
	g := e2e.Decoded[admin.GroupDescription](cli, "group describe g")
	if g.Lag != 1 || g.Waiting != 1 || g.LagSeconds != 0 {
		t.Errorf("one record is due and one waits: %+v", g)
	}
	if out := cli.Run("group why g"); !strings.Contains(out, "topic later delays delivery by 1h0m0s: 1 record not due yet; lag 1") {
		t.Errorf("group why:\n%s", out)
	}
	fromEnd := kcat("end")
	fromEnd.WaitLine(t, `Reached end of topic later \[0\] at offset 2`, time.Minute)
	// Nor does one that starts at a time after them. It commits its position once it has one.
	byDuration := e2e.StartJava(t, "kafka-console-consumer", "--bootstrap-server", addr, "--topic", "later", "--group", "recent",
		"--consumer-property", "auto.offset.reset=by_duration:PT0S", "--consumer-property", "auto.commit.interval.ms=100")
	e2e.Eventually(t, time.Minute, "the position by duration", func() error {
		committed, err := adm.FetchOffsets(t.Context(), "recent")
		if o, _ := committed.Lookup("later", 0); o.At != 2 {
			return errors.Join(err, fmt.Errorf("it is %d", o.At))
		}
		return nil
	})
	if setDelay("later", "604800000") == nil || setDelay("__consumer_offsets", "1") == nil {
		t.Error("a delay as long as the retention, or one of an internal topic, was accepted")
	}
	cli.Must(setDelay("later", "0"))
	for _, c := range append(consumers, fromEnd, byDuration) {
		c.WaitLine(t, "^third$", time.Minute)
	}
}
