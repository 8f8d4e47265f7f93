//go:build e2e

package actortest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"strconv"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/api"
	"chronik/protocol/acl"
	"chronik/protocol/config"
)

const maxStaleness = 3 * time.Second

// revocation is a topic whose readers lose their permission while records keep coming. Records are numbered in
// the order in which they are sent, so a number tells what was known when its record was made.
type revocation struct {
	c     *Cluster
	topic string
	sent  int
	// forbidden has, for each node, the first record that it must not return: the next one after its image had
	// the Deny, or after its ACLs had to be current again.
	forbidden     map[int]int
	read, refused int
	over          bool
}

func (r *revocation) deny() acl.ACL {
	return acl.ACL{Resource: acl.Topic, Pattern: acl.Literal, Name: r.topic, Principal: acl.Everyone, Host: "*",
		Operation: acl.Read, Permission: acl.Deny}
}

func (r *revocation) forbid(node int) {
	if _, ok := r.forbidden[node]; !ok {
		r.forbidden[node] = r.sent
	}
}

// watch is called after every step of the simulation.
func (r *revocation) watch() {
	for _, n := range r.c.Nodes {
		if v := n.View(); v != nil && v.Image().Rules().ACLs.Has(r.deny()) {
			r.forbid(n.ID)
		}
	}
}

func (r *revocation) write(client *Client, node int) {
	req := produceValue(r.topic, fmt.Appendf(nil, "<%d>", r.sent))
	r.sent++
	client.Ask(KafkaAddr(node), req, func(kmsg.Response, error) {
		if !r.over {
			r.c.After(200*time.Millisecond, func() { r.write(client, node) })
		}
	})
}

var recordNumber = regexp.MustCompile(`<(\d+)>`)

// fetch reads from one node, whether or not it leads. Its fetches wait at the end of the log.
func (r *revocation) fetch(client *Client, node int, offset int64) {
	client.Ask(KafkaAddr(node), fetchFrom(r.topic, offset, 2000), func(resp kmsg.Response, err error) {
		pause := 200 * time.Millisecond
		if err == nil {
			p := resp.(*kmsg.FetchResponse).Topics[0].Partitions[0]
			for _, m := range recordNumber.FindAllSubmatch(p.RecordBatches, -1) {
				n, _ := strconv.Atoi(string(m[1]))
				if first, ok := r.forbidden[node]; ok && n >= first {
					r.c.Fail("node %d returned record %d of %s; it must not from %d on", node, n, r.topic, first)
				}
				r.read = r.read + 1
				offset = p.HighWatermark
				pause = 0
			}
			if p.ErrorCode == 29 {
				r.refused++
			}
		}
		if !r.over {
			r.c.After(pause, func() { r.fetch(client, node, offset) })
		}
	})
}

func securedCluster(t *testing.T, seed uint64) *Cluster {
	c := NewCluster(seed, 3)
	cryptotest.SetGlobalRandom(t, c.Seed)
	for _, n := range c.Nodes {
		maps.Copy(n.Settings.Kafka, map[string]string{"authorizer.class.name": config.StandardAuthorizer,
			"allow.everyone.if.no.acl.found": "true", "auto.create.topics.enable": "false",
			"authorizer.max.staleness.ms": fmt.Sprint(maxStaleness.Milliseconds())})
		n.Start()
	}
	ready := false
	Insist(c, CreateACLRequest(acl.ACL{Resource: acl.Topic, Pattern: acl.Literal, Name: "*", Principal: acl.Everyone,
		Host: "*", Operation: acl.All, Permission: acl.Allow}), func() { ready = true })
	c.waitFor(t, "the first ACL", func() bool { return ready })
	return c
}

// revoke runs writers and readers on every node, denies the reading, and goes on until all nodes must know.
// before is called just before the Deny is sent.
func revoke(t *testing.T, c *Cluster, topic string, replicas int16, before func()) *revocation {
	r := &revocation{c: c, topic: topic, forbidden: map[int]int{}}
	Insist(c, newTopicRequest(topic, replicas), func() {
		for _, n := range c.Nodes {
			r.write(c.NewClient("writer"), n.ID)
			r.fetch(c.NewClient("reader"), n.ID, 0)
		}
		c.After(2*time.Second, func() {
			before()
			Insist(c, CreateACLRequest(r.deny()), func() {
				c.After(maxStaleness, func() {
					for _, n := range c.Nodes {
						r.forbid(n.ID)
					}
					c.After(2*time.Second, func() { r.over = true })
				})
			})
		})
	})
	c.RunUntil(5*time.Minute, func() bool {
		r.watch()
		return r.over
	})
	if c.Violation != nil || !r.over {
		t.Fatalf("%s: finished: %v; %v", topic, r.over, c.Violation)
	}
	return r
}

// TestRevocationUnderFaults: no node returns a record that was made after its image had a Deny, or later than
// authorizer.max.staleness.ms after the Deny was acknowledged.
func TestRevocationUnderFaults(t *testing.T) {
	read, refused := 0, 0
	for seed := range uint64(suite.Size(t, 2, 100)) {
		c := securedCluster(t, seed)
		NewFaults(c)
		for i := range 3 {
			r := revoke(t, c, fmt.Sprint("seed-", seed, "-", i), 3, func() {})
			read, refused = read+r.read, refused+r.refused
		}
	}
	t.Logf("%d records read, %d fetches refused", read, refused)
	if read == 0 || refused == 0 {
		t.Fail()
	}
}

// TestIsolatedNodeStopsServing: a node that has the only replica of a partition needs no other node to serve it,
// and never learns of the Deny.
func TestIsolatedNodeStopsServing(t *testing.T) {
	c := securedCluster(t, 1)
	var owner int
	r := revoke(t, c, "t", 1, func() {
		owner = int(c.Nodes[0].View().Image().Topics["t"].Partitions[0].Replicas[0])
		for _, n := range c.Nodes {
			if n.ID != owner {
				c.Net.Cut(owner, n.ID)
				c.Net.Cut(n.ID, owner)
			}
		}
	})
	if r.read == 0 || c.Nodes[owner-1].View().Image().Rules().ACLs.Has(r.deny()) {
		t.Fatalf("%d records were read, or node %d was not isolated", r.read, owner)
	}
	c.Net.Heal()
	refused := false
	reader := c.NewClient("reader")
	for range 20 {
		reader.Ask(KafkaAddr(owner), fetchFrom("t", 0, 0), func(resp kmsg.Response, err error) {
			refused = err == nil && resp.(*kmsg.FetchResponse).Topics[0].Partitions[0].ErrorCode == 29
		})
		c.RunFor(500 * time.Millisecond)
	}
	if !refused {
		t.Error("the node does not answer from the new ACLs after the network has healed")
	}
}

// TestRandomRequestsAtTheGate: whatever a client asks and whatever its ACLs are, every request is answered. A rule
// that asks for a permission which it does not declare would close the connection.
func TestRandomRequestsAtTheGate(t *testing.T) {
	denied := 0
	for seed := range uint64(suite.Size(t, 10, 300)) {
		c := NewCluster(seed, 1)
		cryptotest.SetGlobalRandom(t, c.Seed)
		standalone(c.Nodes[0])
		maps.Copy(c.Nodes[0].Settings.Kafka, map[string]string{"authorizer.class.name": config.StandardAuthorizer,
			"allow.everyone.if.no.acl.found": "true", "audit.log.file": "audit.log"})
		c.Nodes[0].Start()
		c.RunFor(time.Second)
		r, s := c.dial(t), &requestSource{Rand: rand.New(rand.NewPCG(seed, 2)), topicIDs: map[string][16]byte{}}
		for _, name := range []string{"kept", "other"} {
			s.topicIDs[name] = r.roundTrip(newTopicRequest(name, 1))[0].(*kmsg.CreateTopicsResponse).Topics[0].TopicID
		}
		var acls []acl.ACL
		for _, resource := range []acl.ResourceType{acl.Topic, acl.Group, acl.TransactionalID, acl.Cluster} {
			a := acl.ACL{Resource: resource, Pattern: acl.Literal, Name: "*", Principal: acl.Everyone, Host: "*",
				Operation: acl.All, Permission: acl.Allow}
			if resource == acl.Cluster {
				a.Name = acl.ClusterName
			}
			acls = append(acls, a)
			if resource == acl.Topic {
				a.Name = oneOf(s.Rand, "*", "kept", "other")
			}
			a.Operation, a.Permission = oneOf(s.Rand, append(resource.Operations(), acl.All)...), acl.Deny
			acls = append(acls, a)
		}
		r.roundTrip(CreateACLRequest(acls...))
		for range 300 {
			key := kmsg.Key(oneOf(s.Rand, api.Keys()...))
			req := s.request(key)
			if p, ok := req.(*kmsg.ProduceRequest); ok {
				p.Acks = -1 // a refusal of acks=0 closes the connection
			}
			if key != kmsg.JoinGroup && key != kmsg.SyncGroup { // they may wait for an hour
				denied += len(deniedCode.FindAllString(results(t, r.roundTrip(req))[0], 1))
			}
		}
	}
	if denied == 0 {
		t.Error("nothing was denied")
	}
}

var deniedCode = regexp.MustCompile(`"ErrorCode":(29|30|31|53),`)
