package api

import (
	"cmp"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/peerlink"
	"chronik/protocol/kerror"
)

// minDrain and maxDrain bound how long a deletion waits for Iceberg tables. drainSlack is for reading the logs' bounds.
const (
	minDrain, maxDrain = time.Second, 30 * time.Second
	drainSlack         = 3 * time.Second
)

// drainAndDelete gives the topics' Iceberg tables half of the timeout to catch up, and then deletes the topics anyway.
func drainAndDelete(c *Call, want message.DeleteTopics, timeout time.Duration, got *message.TopicResults,
	then func(kerror.Code, string)) {
	if im := c.Image(); !im.AtLeast(cluster.Level6) || !im.HasTables() {
		c.command(message.CmdDeleteTopics, want, false, timeout, got, then)
		return
	}
	began := c.Now()
	catchUpMetadata(c, max(timeout, minDrain), func(stale bool) {
		if stale { // the topics may have tables, or be protected
			c.audited(message.CmdDeleteTopics, want, got, then)(kerror.RequestTimedOut, staleText)
			return
		}
		drainCurrent(c, want, max(timeout-c.Now().Sub(began), minDrain), got, then)
	})
}

// drainCurrent is drainAndDelete once the node's metadata are current.
func drainCurrent(c *Call, want message.DeleteTopics, timeout time.Duration, got *message.TopicResults,
	then func(kerror.Code, string)) {
	im := c.Client.Node.View.Image()
	drain := peerlink.TableDrain{Wait: min(max(timeout/2, minDrain), maxDrain)}
	if im.Fence().Detached { // its tables cannot catch up
		drain.Wait = 0
	}
	for _, name := range want.Topics {
		t := cmp.Or(im.Topics[name.Name], im.ByID[name.ID])
		if im.FillsTable(t) && t.CheckDeletable() == nil {
			drain.Topics = append(drain.Topics, t.StoredAs())
			want.Drained = append(want.Drained, message.UnknownLogs(t))
		}
	}
	if len(drain.Topics) == 0 {
		c.command(message.CmdDeleteTopics, want, false, timeout, got, then)
		return
	}
	for i, name := range want.Topics {
		if t := im.Topics[name.Name]; t != nil { // pin the id: the topic may be recreated during the wait
			want.Topics[i].ID = t.ID
		}
	}
	callNode(c, peerlink.DrainTables, c.Client.Node.Self(), drain.Wait+drainSlack, drain, func(logs []message.TopicLogs, err error) {
		if err == nil {
			want.Drained = logs
		}
		c.command(message.CmdDeleteTopics, want, false, min(timeout/2, peerlink.DrainPause/2), got, then)
	})
}
