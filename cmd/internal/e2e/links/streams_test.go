//go:build e2e

package links

import (
	"fmt"
	"syscall"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// moveStreams stops an exactly-once word count with input left over, promotes its topics, and starts it on Chronik
// without its local state, which it must restore from the mirrored changelog.
func moveStreams(c *clusters) {
	const partitions = 2
	e2e.CreateTopic(c, c.source.Addrs, "lines", partitions, -1, nil)
	e2e.CreateTopic(c, c.source.Addrs, "counts", partitions, -1, nil)
	want, total := map[string]int{}, 0
	feed := func(s side) {
		var lines []*kgo.Record
		for i := range int32(300) {
			first, second := fmt.Sprint("a", i%7), fmt.Sprint("b", i%31)
			want[first]++
			want[second]++
			total += 2
			lines = append(lines, &kgo.Record{Partition: i % partitions, Value: []byte(first + " " + second)})
		}
		s.Must(s.producer("lines").ProduceSync(e2e.Within(c.T), lines...).FirstErr())
	}
	run := func(s side, beforeStop func()) {
		app := e2e.StartWordCount(c, s.bootstrap(), c.TempDir(), "repartition.purge.interval.ms=100")
		feed(s)
		e2e.AwaitCounts(c, s.Addrs, want, 2*deadline)
		beforeStop()
		app.Signal(syscall.SIGTERM)
		app.WaitLine(c, "^closed true", deadline)
	}

	c.createLink("streams", "lines|counts|word-count-.*") // before the application creates its internal topics
	run(c.source, func() {
		const repartition = "word-count-words-repartition"
		c.awaitEqual(repartition)
		if suite.Full(c) {
			pauseUntilPurged(c, repartition, func() {
				feed(c.source)
				e2e.AwaitCounts(c, c.source.Addrs, want, 2*deadline)
			})
		}
		feed(c.source)
	})
	feed(c.source)
	c.link("promote streams --yes --quiet-period 200ms")
	c.target.Must(c.compareOffsets("word-count"))
	c.awaitEqual("lines", "counts", "word-count-counts-changelog")
	run(c.target, func() {})

	for _, l := range c.logs(c.target, "counts") {
		total -= len(l.committed)
	}
	if total != 0 {
		c.Errorf("%d more counts than words", -total)
	}
}

// pauseUntilPurged pauses the link until the application has purged records that the mirror lacks.
func pauseUntilPurged(c *clusters, topic string, process func()) {
	c.link("pause streams")
	copied := c.logs(c.target, topic)[0].end
	c.await("a purge beyond the mirror's end", func() error {
		if start := c.logs(c.source, topic)[0].start; start <= copied {
			process()
			return fmt.Errorf("the source starts at %d, and the mirror ends at %d", start, copied)
		}
		return nil
	})
	c.link("resume streams")
	c.awaitEqual(topic)
}
