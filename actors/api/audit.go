package api

import (
	"cmp"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/access/audit"
	"chronik/actors/access/gate"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kerror"
)

// unknownOutcome is the outcome of a change whose client did not wait for the answer. It may have been made.
const unknownOutcome = "unknown: the connection closed before the answer"

func (c *Call) recorder() gate.Recorder { return c.Client.gate.Recorder(c.subject()) }

func recordAutoCreation(r gate.Recorder, topic string) {
	if !cluster.InternalName(topic) {
		r.AutoCreation(topic)
	}
}

// finishAudit writes the event of the command or admin call under way, unless it is written already.
func (c *Client) finishAudit(outcome, reason string) {
	if record := c.unaudited; record != nil {
		c.unaudited = nil
		record(outcome, reason)
	}
}

// audited wraps the continuation of a metadata command, so that the command is in the audit log even if the
// client disconnects.
func (c *Call) audited(kind message.CommandKind, body, result any, then func(kerror.Code, string),
) func(kerror.Code, string) {
	if !c.Client.gate.Log.Writes() || kind == message.CmdDescribeQuorum || kind == message.CmdBarrier {
		return then
	}
	c.Client.unaudited = func(outcome, _ string) { c.recorder().Command(kind, body, result, outcome) }
	return func(code kerror.Code, text string) {
		c.Client.finishAudit(gate.Outcome(code), "")
		then(code, text)
	}
}

// pendingChanges are the changes of a request that has no response yet.
type pendingChanges struct {
	event   audit.Event
	changes []change
}

// commitSeries counts a connection's successive offset commits from outside one group. A consumer with manual
// assignment sends the same request as a tool that resets offsets, but repeats it all the time.
type commitSeries struct {
	group string
	count int
	until time.Duration // monotonic
}

const (
	// repeatWithin is the longest pause in a series.
	repeatWithin = time.Minute
	// maxResets is how many commits of a series are audited as resets, with their offsets.
	maxResets = 10
)

// add counts a commit and returns its audit kind: audit.Change for the first maxResets of a series, then audit.Commit.
func (s *commitSeries) add(group string, now time.Duration) audit.Kind {
	if s.group != group || now >= s.until {
		*s = commitSeries{group: group}
	}
	s.count, s.until = s.count+1, now+repeatWithin
	if s.count > maxResets {
		return audit.Commit
	}
	return audit.Change
}

// auditEffect arranges for the call's changes to be audited when the call is answered, or when its connection closes.
func (c *Call) auditEffect(e *effect) {
	if e.list == nil || !c.Client.gate.Log.Writes() {
		return
	}
	changes := e.list(c)
	if len(changes) == 0 {
		return
	}
	p := &pendingChanges{c.subject().Event(audit.Change), changes}
	p.event.Action, p.event.Resource = e.action, e.resource
	if req, ok := c.Request.(*kmsg.OffsetCommitRequest); ok {
		p.event.Kind = c.Client.commits.add(req.Group, c.Monotonic())
	}
	c.Client.pending = p
	amend(c, c.Client.recordPending)
}

// recordPending writes the pending changes to the audit log, with their outcomes from resp. If resp is nil, the outcomes are
// unknown.
func (c *Client) recordPending(resp kmsg.Response) {
	p := c.pending
	if p == nil {
		return
	}
	c.pending = nil
	codes := map[target]kerror.Code{}
	if resp != nil {
		eachResult(resp, func(r result) {
			if code, again := codes[r.target]; !again || code != kerror.None { // a refused duplicate hides no change
				codes[r.target] = r.code
			}
		})
	}
	for _, x := range p.changes {
		e := p.event
		e.Name = x.resource
		e.Detail = x.detail
		e.Outcome = unknownOutcome
		if resp != nil {
			e.Outcome = gate.Outcome(cmp.Or(codes[wholeRequest], codes[target{id: x.at.id, partition: x.at.partition}],
				codes[target{name: x.at.name, partition: x.at.partition}]))
		}
		if e.Kind == audit.Commit {
			e.Detail = "topic=" + x.at.name
		}
		c.gate.Log.Record(e)
	}
}
