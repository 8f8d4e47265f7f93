//go:build e2e

package simtest

import (
	"strings"
	"testing"
	"time"
)

const repartition = "app-words-repartition"

func TestFollowsPurgedRepartitionTopic(t *testing.T) {
	p := newPairWith(t, repartition, 4, map[string]string{"retention.ms": "-1"})
	for i := range int32(3) {
		p.write(i, "a")
	}
	p.link(0)
	p.awaitEqual(0, 1, 2)
	p.pause(true)
	for i, start := range []int64{3, 4, 5, 2} { // between batches, inside one, at the end, and in an empty mirror
		p.write(int32(i), "b", "c")
		p.write(int32(i), "d", "e")
		p.trim(int32(i), start)
	}
	p.pause(false)
	p.awaitEqual(0, 1, 2, 3)
	p.restart(p.target)
	for i := range int32(4) {
		p.write(i, "f")
	}
	p.awaitEqual(0, 1, 2, 3)
	p.RunFor(5 * time.Second)
	for _, r := range p.reports() {
		if r.Problem != "" || r.LagMs != 0 {
			t.Errorf("%+v", r)
		}
	}
}

func TestOtherDeletionsStopTheMirror(t *testing.T) {
	for _, c := range []struct{ topic, ms, bytes, advice string }{
		{"orders", "-1", "-1", "a client deleted them, or"},
		{repartition, "3600000", "-1", "raise the topic's retention.ms there"},
		{repartition, "-1", "1000000", "raise the topic's retention.bytes there"},
	} {
		p := newPairWith(t, c.topic, 1, map[string]string{"retention.ms": c.ms, "retention.bytes": c.bytes})
		p.write(0, "a")
		p.link(0)
		p.awaitEqual(0)
		p.pause(true)
		p.write(0, "b", "c")
		p.trim(0, 2)
		p.pause(false)
		p.awaitStop(c.advice, 1)
		if problem := p.reports()[0].Problem; c.topic == "orders" && strings.Contains(problem, "raise") {
			t.Error(problem)
		}
	}
}
