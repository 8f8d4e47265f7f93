//go:build e2e

package actortest

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
)

// traffic is what each node has sent to its peers, with the frames' length prefixes.
type traffic struct{ frames, bytes []int }

func (c *Cluster) measureTraffic(during func()) traffic {
	x := traffic{make([]int, len(c.Nodes)), make([]int, len(c.Nodes))}
	c.Net.OnFrame = func(from, to int, frame []byte) {
		if from > 0 && to > 0 {
			x.frames[from-1]++
			x.bytes[from-1] += 4 + len(frame)
		}
	}
	during()
	c.Net.OnFrame = nil
	return x
}

// TestClusterSizeCost prints the table of benchmarks.md, and checks that a node's cost is linear in its peers.
func TestClusterSizeCost(t *testing.T) {
	suite.Require(t, suite.Integration)
	const seconds = 2
	t.Log("| Nodes | Links | Idle node, per second | Metadata leader, per second | The same with ACLs | " +
		"New topic: metadata leader | New topic: all nodes |")
	for _, nodes := range []int{3, 15, 100} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			if nodes > 15 {
				suite.Require(t, suite.Extended)
			}
			s := newLinkScene(t, nodes, nil, 1, 2, 3)
			wait := func() { s.RunFor(seconds * time.Second) }
			wait()
			idle := s.measureTraffic(wait)
			topic := s.measureTraffic(func() {
				req := newTopicRequest("wide", 3)
				req.Topics[0].NumPartitions = 100
				end := s.Now + seconds*time.Second
				s.request(1, req)
				s.RunFor(end - s.Now)
			})
			total := 0
			for i := range nodes {
				total += topic.bytes[i] - idle.bytes[i]
			}
			s = newLinkScene(t, nodes, aclsOn, 1, 2, 3)
			wait()
			acls := s.measureTraffic(wait)
			frames := slices.Max(idle.frames[1:]) / seconds
			t.Logf("| %d | %d | %d frames, %d B | %d frames, %d B | %d frames, %d B | %d KB | %d KB |",
				nodes, nodes*(nodes-1)/2, frames, slices.Max(idle.bytes[1:])/seconds,
				idle.frames[0]/seconds, idle.bytes[0]/seconds, acls.frames[0]/seconds, acls.bytes[0]/seconds,
				(topic.bytes[0]-idle.bytes[0])/1000, total/1000)
			if frames > 6*nodes {
				t.Errorf("an idle node sends %d frames a second", frames)
			}
			if got := acls.frames[0] / seconds; got > 24*(nodes-1) {
				t.Errorf("with ACLs, the metadata leader sends %d frames a second", got)
			}
		})
	}
}
