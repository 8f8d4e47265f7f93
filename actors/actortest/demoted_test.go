//go:build e2e

package actortest

import (
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/vfs/memfs"
)

// TestDemotedWhileElected: a node loses its vote in the metadata log. That this change is committed becomes
// known only when the node already leads. It then stops leading while it is still applying entries, and
// requests that waited for a leader are decided by the next one.
func TestDemotedWhileElected(t *testing.T) {
	c := founded(t, 3, 0)
	first, second, third := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	c.waitFor(t, "all know the cluster", func() bool { return third.View() != nil && len(third.View().Image().Nodes) == 3 })
	c.leadMetadata(t, 1)
	c.RunUntil(5*time.Second, func() bool { return false })

	demoted := false
	watched := c.OnEvent
	c.OnEvent = func(n *Node, event any) {
		if e, ok := event.(*actors.Reconfigured); ok && n == first && e.Group == wal.MetaGroup {
			demoted = true
		}
		if watched != nil {
			watched(n, event)
		}
	}
	// The leader changes the voters only if it has heard from the second node since its last quorum check.
	first.ask(t, message.CmdCreateTopics, message.CreateTopics{Topics: []message.CreateTopic{{Name: "wake", Partitions: 1, ReplicationFactor: 1}}})
	c.waitFor(t, "the second node is active", func() bool { return second.View().Image().Topics["wake"] != nil })
	c.RunFor(20 * time.Millisecond)
	c.Net.Cut(1, 2) // only the third one has the change
	first.ask(t, message.CmdSetVoter, message.SetVoter{Node: 3, Directory: third.Handle.Directory})
	c.waitFor(t, "the first node has applied the change", func() bool { return demoted })
	first.Leave()
	third.ask(t, message.CmdCreateTopics, message.CreateTopics{Topics: []message.CreateTopic{{Name: "t", Partitions: 1, ReplicationFactor: 1}}})
	c.RunUntil(5*time.Second, func() bool { return c.Violation != nil })
	c.Net.Heal()
	first.Return() // one of the two votes that are left is its own
	c.waitFor(t, "the topic is there", func() bool { return second.View().Image().Topics["t"] != nil })
}

// TestQuietWithFixedVote: a node whose vote in the metadata log was set explicitly does not register again
// and again.
func TestQuietWithFixedVote(t *testing.T) {
	c := founded(t, 3, 0)
	c.waitFor(t, "all know the cluster", func() bool {
		return c.Nodes[0].View().Leader(wal.MetaGroup).Leader > 0 && len(c.Nodes[1].View().Image().Nodes) == 3
	})
	third := c.Nodes[2]
	third.ask(t, message.CmdSetVoter, message.SetVoter{Node: 3, Directory: third.Handle.Directory})
	c.RunUntil(10*time.Second, func() bool { return false })
	asked := 0
	c.Tell(func(line string) {
		if strings.Contains(line, "message.ForwardMeta") {
			asked++
		}
	})
	c.RunUntil(10*time.Second, func() bool { return false })
	const barriers = 2 * 2 // one call of each follower, and its result
	if asked == 0 || asked > barriers {
		t.Errorf("within ten seconds in which nothing happens the metadata log's leader is asked, and answers, %d times", asked)
	}
}

// TestQuorumHealsWithoutWhoIsAway: a node that is to vote in the metadata log is down. A voter that has
// lost its disk is replaced nevertheless, since the quorum would not survive the loss of another disk.
func TestQuorumHealsWithoutWhoIsAway(t *testing.T) {
	c := founded(t, 3, 1)
	first, second, third, fourth := c.Nodes[0], c.Nodes[1], c.Nodes[2], c.Nodes[3]
	fourth.Start()
	c.waitFor(t, "the fourth node has joined", func() bool { return len(fourth.View().Image().Nodes) == 4 })
	fourth.Leave()
	c.RunUntil(3*time.Second, func() bool { return false })
	first.ask(t, message.CmdSetVoter, message.SetVoter{Node: 4, Directory: first.View().Image().Nodes[4].Directory, Votes: true})
	c.waitFor(t, "it is to vote", func() bool { return first.View().Image().Nodes[4].Vote == cluster.VoteAlways })
	third.Crash()
	third.Disk = memfs.NewMem()
	third.Start()
	votes := func(n *Node) bool {
		im := second.View().Image()
		return im.Nodes[kafka.NodeID(n.ID)] != nil && slices.Contains(im.MetaVoters, im.Nodes[kafka.NodeID(n.ID)].Replica) && len(im.MetaVoters) == 3
	}
	c.RunUntil(3*time.Second, func() bool { return false })
	c.waitFor(t, "the third node votes again", func() bool { return third.View().Image().Nodes[3] != nil && votes(third) })
	fourth.Return()
	c.waitFor(t, "the fourth votes as well", func() bool { return len(second.View().Image().MetaVoters) == 4 })
}
