package api

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/audit"
	"chronik/actors/message"
	"chronik/protocol/acl"
	"chronik/protocol/config"
	"chronik/protocol/kerror"
)

// unknownOutcome is the outcome of a change whose client did not wait for the answer. It may have been made.
const unknownOutcome = "unknown: the connection closed before the answer"

// recordChange writes one change to the audit log.
func (c *Call) recordChange(action string, t acl.ResourceType, name, detail, outcome string) {
	e := c.subject().event(audit.Change)
	e.Action, e.Resource, e.Name, e.Detail, e.Outcome = action, t, name, detail, outcome
	c.Client.Node.Audit.Record(e)
}

// recordAutoCreation writes that a client has asked for a topic by using it. Clients repeat that until the topic
// exists, so these events are merged.
func (s subject) recordAutoCreation(name string) {
	if log := s.node.Audit; log.Writes() && !internalName(name) {
		e := s.event(audit.AutoCreate)
		e.Resource, e.Name = acl.Topic, name
		log.Record(e)
	}
}

// audited wraps the continuation of a metadata command, so that the command is in the audit log even if the
// client disconnects.
func (c *Call) audited(kind message.CommandKind, body, result any, then func(kerror.Code, string),
) func(kerror.Code, string) {
	if !c.Client.Node.Audit.Writes() || kind == message.CmdDescribeQuorum || kind == message.CmdBarrier {
		return then
	}
	c.Client.unaudited = func() { c.recordCommand(kind, body, result, unknownOutcome) }
	return func(code kerror.Code, text string) {
		c.Client.unaudited = nil
		c.recordCommand(kind, body, result, outcomeOf(code))
		then(code, text)
	}
}

func outcomeOf(code kerror.Code) string {
	if code == kerror.None {
		return audit.OK
	}
	return code.String()
}

// recordCommand writes an event for each part of a command. result is valid if the outcome of the whole is OK.
// The body of a command that is not listed here is never written, since it may hold secrets.
func (c *Call) recordCommand(kind message.CommandKind, body, result any, whole string) {
	outcome := func(i int) string {
		if whole != audit.OK {
			return whole
		}
		switch r := result.(type) {
		case *message.TopicResults:
			return outcomeOf(r.Topics[i].Code)
		case *message.AlterResults:
			return outcomeOf(r.Resources[i].Code)
		case *message.AccessResults:
			return outcomeOf(r.Results[i].Code)
		case *message.UserResults:
			return outcomeOf(r.Results[i].Code)
		}
		return whole
	}
	switch cmd := body.(type) {
	case message.CreateTopics:
		for i, t := range cmd.Topics {
			c.recordChange("create-topic", acl.Topic, t.Name, "", outcome(i))
		}
	case message.DeleteTopics:
		for i, t := range cmd.Topics {
			detail := ""
			if t.Name == "" {
				if detail = fmt.Sprintf("id=%v", t.ID); whole == audit.OK {
					t.Name = result.(*message.TopicResults).Topics[i].Name
				}
			}
			c.recordChange("delete-topic", acl.Topic, t.Name, detail, outcome(i))
		}
	case message.CreatePartitions:
		for i, t := range cmd.Topics {
			c.recordChange("create-partitions", acl.Topic, t.Name, fmt.Sprint("count=", t.Count), outcome(i))
		}
	case message.AlterConfigs:
		for i := range cmd.Resources {
			c.recordConfigs(&cmd.Resources[i], outcome(i))
		}
	case message.AlterACLs:
		c.recordACLs(&cmd, result.(*message.AccessResults), whole, outcome)
	case message.AlterQuotas:
		for i, q := range cmd.Changes {
			c.recordChange("alter-quota", 0, q.Entity.String(), fmt.Sprintf("set=%v remove=%q", q.Set, q.Remove), outcome(i))
		}
	case message.AlterUsers:
		for i, u := range cmd.Changes {
			action := "set-credential"
			if u.Delete {
				action = "delete-credential"
			}
			c.recordChange(action, acl.User, "User:"+u.User, u.Credential.Hash.String(), outcome(i))
		}
	case message.AlterToken:
		got := result.(*message.TokenResult)
		action, detail := "set-token-expiry", fmt.Sprint("expiry=", got.Expiry)
		if cmd.Create != nil {
			action, detail = "create-token", "owner="+cmd.Create.Owner
		} else if cmd.Remove {
			action, detail = "delete-token", ""
		}
		c.recordChange(action, acl.DelegationToken, got.ID, detail, whole)
	case message.FenceChange:
		c.recordChange(string(cmd.Op), acl.Cluster, acl.ClusterName, "", whole)
	case message.Reassign:
		for _, t := range cmd.Topics {
			c.recordChange("reassign", acl.Topic, t.Name, "", whole)
		}
	case message.Unregister, message.SetVoter, message.UpdateFeatures:
		c.recordChange(string(kind), 0, "", fmt.Sprintf("%+v", cmd), whole)
	default:
		c.recordChange(string(kind), 0, "", "", whole)
	}
}

// recordConfigs writes values only for topics and groups, which have no secret configs, and only those that
// were accepted.
func (c *Call) recordConfigs(r *message.AlterResource, outcome string) {
	t, words := acl.Cluster, []string{strings.ToLower(kmsg.ConfigResourceType(r.Type).String()) + ":"}
	switch r.Type {
	case resourceTopic:
		t, words = acl.Topic, nil
	case resourceGroup:
		t, words = acl.Group, nil
	}
	if r.Replace {
		words = append(words, "replace all:")
	}
	for _, op := range r.Ops {
		word := strings.ToLower(kmsg.IncrementalAlterConfigOp(op.Op).String()) + " " + op.Key
		if t != acl.Cluster && outcome == audit.OK && op.Op != config.OpDelete && op.Value != nil {
			word += "=" + *op.Value
		}
		words = append(words, word)
	}
	c.recordChange("alter-configs", t, r.Name, strings.Join(words, " "), outcome)
}

func (c *Call) recordACLs(cmd *message.AlterACLs, got *message.AccessResults, whole string, outcome func(int) string) {
	record := func(action string, a acl.ACL, outcome string) {
		e := c.subject().event(audit.Change)
		e.Action, e.Rule, e.Outcome = action, a, outcome
		c.Client.Node.Audit.Record(e)
	}
	for i, a := range cmd.Create {
		record("create-acl", a, outcome(i))
	}
	for i := range cmd.Delete {
		if whole != audit.OK {
			c.recordChange("delete-acl", 0, "", cmd.Delete[i].String(), whole)
			continue
		}
		for _, a := range got.Results[len(cmd.Create)+i].Deleted {
			record("delete-acl", a, audit.OK)
		}
	}
	if o := cmd.Observe; o != nil {
		c.recordChange("observe", 0, o.Principal, fmt.Sprint("for ", time.Duration(o.Until-o.Now)*time.Millisecond), whole)
	}
}

// pendingChanges are the changes of a request that has no response yet.
type pendingChanges struct {
	event   audit.Event
	changes []change
}

// lastCommit is a connection's last offset commit from outside a group.
type lastCommit struct {
	group string
	until time.Duration // monotonic
}

// repeatWithin tells a consumer with manual assignment from a tool that resets offsets. They send the same request,
// but the consumer repeats it all the time.
const repeatWithin = time.Minute

// auditEffect has the changes of a call written when it is answered, or when its connection closes.
func (c *Call) auditEffect(e *effect) {
	if e.list == nil || !c.Client.Node.Audit.Writes() {
		return
	}
	changes := e.list(c)
	if len(changes) == 0 {
		return
	}
	p := &pendingChanges{c.subject().event(audit.Change), changes}
	p.event.Action, p.event.Resource = e.action, e.resource
	if req, ok := c.Request.(*kmsg.OffsetCommitRequest); ok {
		if last := c.Client.lastCommit; last.group == req.Group && c.Monotonic() < last.until {
			p.event.Kind = audit.Commit
		}
		c.Client.lastCommit = lastCommit{req.Group, c.Monotonic() + repeatWithin}
	}
	c.Client.pending = p
	amend(c, c.Client.recordPending)
}

// recordPending writes the pending changes with their outcomes in a response, which is nil if there is none.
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
		e.Name, e.Detail, e.Outcome = x.resource, x.detail, unknownOutcome
		if resp != nil {
			e.Outcome = outcomeOf(cmp.Or(codes[wholeRequest], codes[target{id: x.at.id, partition: x.at.partition}],
				codes[target{name: x.at.name, partition: x.at.partition}]))
		}
		if e.Kind == audit.Commit {
			e.Detail = "topic=" + x.at.name
		}
		c.Node.Audit.Record(e)
	}
}
