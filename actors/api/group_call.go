package api

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group"
	"chronik/actors/message"
	"chronik/protocol/kerror"
)

// askGroup sends a request about one group to this node's group manager. then gets the response. If there
// is none in time, the connection is closed, since nobody knows whether the request was carried out.
func (c *Call) askGroup(id string, req kmsg.Request, patience time.Duration, then func(kmsg.Response)) {
	req.SetVersion(c.Header.Version)
	c.askGroupAs(id, req, patience, then)
}

// maxGroups is how many groups one request may ask about at a time. Each costs its coordinator kilobytes,
// but the client only a few bytes.
const maxGroups = 1000

// askGroupAs is askGroup for a request whose version differs from the client's.
func (c *Call) askGroupAs(id string, req kmsg.Request, patience time.Duration, then func(kmsg.Response)) {
	if c.groups == maxGroups {
		c.moreGroups = append(c.moreGroups, func() { c.askGroupAs(id, req, patience, then) })
		return
	}
	c.groups++
	ask := &message.GroupCall{Group: id, ClientID: c.Header.ClientID, ClientHost: c.Client.Host, Request: req}
	ask.MayUseTopic, ask.User, ask.Mutations = c.topicAccess(), c.Client.user, c.quotas.Mutations()
	askWithin(c, patience, c.Client.Node.Groups, func(r message.ReplyTo) any {
		ask.ReplyTo = r
		return ask
	}, func(r *message.GroupReply, ok bool) {
		switch {
		case c.Answered():
		case !ok:
			c.Close("no response from the group coordinator")
		default:
			then(r.Response)
		}
		c.groups--
		if len(c.moreGroups) > 0 && !c.Answered() {
			next := c.moreGroups[0]
			c.moreGroups[0], c.moreGroups = nil, c.moreGroups[1:]
			next()
		}
	})
}

// pass hands on the client's request unchanged, and replies with the response.
func (c *Call) pass(id string, patience time.Duration) {
	if id == "" {
		c.Reply(group.Refuse(c.Request, kerror.InvalidGroupID))
		return
	}
	c.askGroup(id, c.Request, patience, func(r kmsg.Response) { c.Reply(r) })
}

// describeEach asks about each group separately, if the cluster has the feature enabled. answered gets
// the response for the i-th group; done is called after the last.
func (c *Call) describeEach(feature string, ids []string, ask func(id string) kmsg.Request, answered func(i int, r kmsg.Response), done func()) {
	arrived := gather(len(ids), done)
	for i, id := range ids {
		one := ask(id)
		then := func(r kmsg.Response) {
			answered(i, r)
			arrived()
		}
		switch {
		case c.lacks(feature):
			then(group.Refuse(one, kerror.UnsupportedVersion))
		case id == "":
			then(group.Refuse(one, kerror.InvalidGroupID))
		default:
			c.askGroup(id, one, Patience, then)
		}
	}
}

// joinTopics adds the topics that a coordinator answered for to those that were refused here, and has add join
// the partitions of a topic that is in both lists. It takes linear time: a request may name 100,000 topics.
func joinTopics[T any, K comparable](refused, answered []T, key func(*T) K, add func(to, from *T)) []T {
	if len(refused) == 0 && len(answered) == 1 {
		return answered
	}
	out, place := refused, map[K]int{}
	for i := range slices.Backward(out) { // the first of several with the same key counts
		place[key(&out[i])] = i
	}
	for i := range answered {
		t := &answered[i]
		if at, ok := place[key(t)]; ok {
			add(&out[at], t)
			continue
		}
		place[key(t)] = len(out)
		out = append(out, *t)
	}
	return out
}
