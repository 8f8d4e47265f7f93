package api

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/peerlink"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// uncleanElection is the state of an unclean leader election for one partition.
type uncleanElection struct {
	partition *cluster.Partition
	logs      []*message.ReplicaLog // of the replicas that answered
	silent    []kafka.NodeID        // online nodes whose replica did not answer
	leader    kafka.NodeID
	code      kerror.Code
	text      string
}

// electUnclean runs unclean leader elections. It asks the reachable replicas of each leaderless partition to describe their
// logs, records the most up-to-date replica in the metadata log as the survivor, and replies once the survivors lead.
func (c *Call) electUnclean(im *cluster.Image, resp *kmsg.ElectLeadersResponse, waiting []election,
	deadline time.Duration) {
	var all []*uncleanElection
	byGroup := map[wal.GroupID]*uncleanElection{} // a request may name a partition many times
	for _, w := range waiting {
		if byGroup[w.partition.Group] == nil {
			all = append(all, &uncleanElection{partition: w.partition})
			byGroup[w.partition.Group] = all[len(all)-1]
		}
	}
	finish := func() {
		var elected []election
		for _, w := range waiting {
			if e := byGroup[w.partition.Group]; e.code != kerror.None {
				y := &resp.Topics[w.topic].Partitions[w.at]
				y.ErrorCode, y.ErrorMessage = int16(e.code), nullable(e.text)
			} else {
				w.preferred = e.leader
				elected = append(elected, w)
			}
		}
		c.awaitLeaders(resp, elected, deadline)
	}
	open := 1
	answered := func() {
		open--
		if open == 0 {
			c.revive(im, all, deadline, finish)
		}
	}
	for _, e := range all {
		for _, id := range slices.Concat(e.partition.Voters, e.partition.TargetVoters, e.partition.Former) {
			open++
			c.askLog(im, e, id, answered)
		}
	}
	answered()
}

// askLog adds a replica's log to an election, if the replica is reachable.
func (c *Call) askLog(im *cluster.Image, e *uncleanElection, id wal.ReplicaID, then func()) {
	node, group := im.NodeByReplica(id), e.partition.Group
	if node == nil || e.partition.ReplicaOf(node.Replica) != id {
		then()
		return
	}
	done := func(log *message.ReplicaLog, err error) {
		switch {
		case errors.Is(err, peerlink.ErrNotConnected), errors.Is(err, peerlink.ErrDisconnected):
		case err != nil:
			e.silent = append(e.silent, node.ID)
		case log != nil && log.Replica == id:
			e.logs = append(e.logs, log)
		}
		then()
	}
	if node.ID != c.View().NodeID {
		callNode(c, peerlink.DescribeLog, id, commandPatience, group, done)
		return
	}
	question := func(r message.ReplyTo) any { return &message.DescribeLog{ReplyTo: r, Group: group} }
	askWithin(c, commandPatience, c.Client.Node.Broker(), question, func(r *message.DescribeLogReply, ok bool) {
		if ok {
			done(r.Log, nil)
		} else {
			done(nil, kerror.RequestTimedOut)
		}
	})
}

// best returns the replica with the most recent log, by Raft's rule. If there is none to elect, it sets the error.
func (e *uncleanElection) best() *message.ReplicaLog {
	if len(e.silent) > 0 { // its log may be the best
		e.code, e.text = kerror.RequestTimedOut, fmt.Sprintf(
			"the replica on node %d did not answer; try again, or stop that node", e.silent[0])
		return nil
	}
	if len(e.logs) == 0 {
		e.code, e.text = kerror.EligibleLeadersNotAvailable, "no replica is running; start one of the partition's nodes"
		return nil
	}
	best := slices.MaxFunc(e.logs, func(a, b *message.ReplicaLog) int {
		return cmp.Or(cmp.Compare(a.Last.Term, b.Last.Term), cmp.Compare(a.Last.Index, b.Last.Index))
	})
	majority := func(voters []uint64) bool {
		n := 0
		for _, v := range voters {
			if slices.ContainsFunc(e.logs, func(l *message.ReplicaLog) bool { return uint64(l.Replica) == v }) {
				n++
			}
		}
		return n > len(voters)/2
	}
	if slices.ContainsFunc(e.logs, func(l *message.ReplicaLog) bool { return l.Leading }) ||
		(majority(best.Voters) && (len(best.Outgoing) == 0 || majority(best.Outgoing))) {
		e.code, e.text = kerror.ElectionNotNeeded, "a majority of the replicas is running and elects a leader by itself"
		return nil
	}
	return best
}

// revive picks the winner of each election, and commits the winners to the metadata log.
func (c *Call) revive(im *cluster.Image, all []*uncleanElection, deadline time.Duration, then func()) {
	var command message.Revive
	var asked []*uncleanElection
	for _, e := range all {
		best := e.best()
		if best == nil {
			continue
		}
		p := e.partition
		term := c.View().Leader(p.Group).Term
		for _, l := range e.logs {
			term = max(term, l.Term)
		}
		e.leader, asked = im.NodeByReplica(best.Replica).ID, append(asked, e)
		command.Partitions = append(command.Partitions,
			message.RevivePartition{Group: p.Group, Generation: p.Generation, Survivor: best.Replica, Term: term})
	}
	if len(asked) == 0 {
		then()
		return
	}
	var results message.ReassignResults
	timeout := max(0, deadline-c.Monotonic())
	c.command(message.CmdRevive, command, false, timeout, &results, func(code kerror.Code, text string) {
		for i, e := range asked {
			e.code, e.text = code, text
			if code == kerror.None && i < len(results.Partitions) {
				e.code, e.text = results.Partitions[i].Code, results.Partitions[i].Message
			}
		}
		then()
	})
}
