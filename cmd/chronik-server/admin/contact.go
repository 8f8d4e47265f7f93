package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/api/admincall"
	"chronik/protocol/extension"
)

// ErrNoContact is a warning of PreferQuorum.
var ErrNoContact = errors.New("found no node that has contact with the metadata quorum, so results may be stale, " +
	"and partitions may have leaders that are not shown")

var errCutOff = errors.New("this node cannot reach the quorum, though others can; check the network between the nodes")

// ErrMisdirected is the only result of PreferQuorum after which the client must not be used.
var ErrMisdirected = errors.New("the node runs on a copy of a disk and advertises the original's address, so requests would reach " +
	"the original cluster; restart the copy with its own --advertised-addr")

// Fallback is what PreferQuorum does if all bootstrap servers are cut off.
type Fallback int

const (
	// SuggestPeer names a broker that has contact. If there is one, the client stays on its side of the cut.
	SuggestPeer Fallback = iota
	// ReadFromPeer switches to such a broker. It is only for clients that change nothing: a node that runs on a copy of a
	// disk has the cluster id and the peers of the original.
	ReadFromPeer
	// IgnorePeers only warns, without waiting for other brokers. The client follows metadata like any Kafka client.
	IgnorePeers
)

type contact = admincall.QuorumContactResponse

// PreferQuorum drops the bootstrap servers that are cut off from the metadata quorum. If all are, it applies fallback and
// returns a warning; the client remains usable. Call it before other requests: a node in contact does not list the nodes
// that are cut off, so the client then never asks those. Apache Kafka and older releases cannot tell, and are kept.
func (svc *ClusterService) PreferQuorum(ctx context.Context, fallback Fallback) error {
	addrs, seeds := svc.client.routes.seedAddresses(), svc.client.kafka.SeedBrokers()
	answers, errs := make([]contact, len(seeds)), make([]error, len(seeds))
	brief, cancel := context.WithTimeout(ctx, probeTimeout(ctx, NodeTimeout))
	defer cancel()
	parallel(len(seeds), len(seeds), func(i int) {
		answers[i], errs[i] = extension.Do(brief, seeds[i], admincall.QuorumContact, extension.None{})
	})
	var usable []string
	var cutOff *contact
	for i, answer := range answers {
		_, cannotTell := errors.AsType[*extension.Error](errs[i])
		if answer.InContact || cannotTell {
			usable = append(usable, addrs[i])
		} else if errs[i] == nil {
			cutOff = &answer
		}
	}
	if cutOff == nil {
		return nil
	}
	if len(usable) > 0 {
		return svc.client.UseSeeds(usable...)
	}
	if fallback == IgnorePeers {
		return ErrNoContact
	}
	return svc.fallBack(ctx, cutOff, fallback)
}

func (svc *ClusterService) fallBack(ctx context.Context, cutOff *contact, fallback Fallback) error {
	answers := svc.askBrokers(ctx, cutOff, inContact)
	found := slices.IndexFunc(answers, inContact)
	if found < 0 {
		return ErrNoContact
	}
	peer := cutOff.Brokers[found]
	reached := func(b admincall.BrokerContact) bool { return b.ID == cutOff.Node && b.Reachable }
	if slices.ContainsFunc(answers[found].Brokers, reached) {
		if fallback == SuggestPeer && svc.advertisesOriginal(ctx, cutOff) {
			return ErrMisdirected
		}
		return svc.client.confine(fmt.Errorf("%w; node %d may run on a copy of a disk, since node %d at %s reaches a node with that id",
			ErrNoContact, cutOff.Node, peer.ID, peer.Address))
	}
	if fallback == SuggestPeer {
		svc.client.cutOff = true
		return svc.client.confine(fmt.Errorf("node %d is cut off from the metadata quorum, so results may be stale and changes may fail; "+
			"node %d at %s has contact", cutOff.Node, peer.ID, peer.Address))
	}
	if err := svc.client.UseSeeds(peer.Address); err != nil {
		return err
	}
	return fmt.Errorf("node %d is cut off from the metadata quorum; reading from node %d at %s instead",
		cutOff.Node, peer.ID, peer.Address)
}

// advertisesOriginal reports whether a cut-off node's advertised address leads to a node with its id that has contact.
func (svc *ClusterService) advertisesOriginal(ctx context.Context, cutOff *contact) bool {
	own := slices.DeleteFunc(slices.Clone(cutOff.Brokers), func(b admincall.BrokerContact) bool {
		return b.ID != cutOff.Node || slices.Contains(svc.client.routes.seedAddresses(), b.Address)
	})
	return slices.ContainsFunc(svc.askBrokers(ctx, &contact{ClusterID: cutOff.ClusterID, Node: -1, Brokers: own}, inContact), inContact)
}

func inContact(c *contact) bool { return c != nil && c.InContact }

// confine reconnects with admincall.ConfinedSuffix, and returns warning. The new connections close with the old ones.
func (c *Client) confine(warning error) error {
	kafka, err := c.clone(kgo.ClientID(c.kafka.OptValue(kgo.ClientID).(string) + admincall.ConfinedSuffix))
	if err != nil {
		panic("BUG: the options of an open client are invalid: " + err.Error())
	}
	context.AfterFunc(c.kafka.Context(), kafka.Close)
	c.kafka, c.adm = kafka, kadm.NewClient(kafka)
	return warning
}

// askBrokers returns the answer of each broker in known.Brokers, and stops early once one is enough. An answer is nil if
// the broker gave none, or if its address leads to another node or cluster.
func (svc *ClusterService) askBrokers(ctx context.Context, known *contact, enough func(*contact) bool) []*contact {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout(ctx, NodeTimeout))
	defer cancel()
	answers := make([]*contact, len(known.Brokers))
	parallel(len(answers), len(answers), func(i int) {
		broker := known.Brokers[i]
		if broker.ID == known.Node {
			answers[i] = known
			return
		}
		probe, err := svc.client.clone(kgo.SeedBrokers(broker.Address), kgo.DisableClientMetrics())
		if err != nil {
			return
		}
		defer probe.Close()
		answer, err := extension.Do(ctx, probe.SeedBrokers()[0], admincall.QuorumContact, extension.None{})
		if err != nil || answer.ClusterID != known.ClusterID || answer.Node != broker.ID {
			return
		}
		answers[i] = &answer
		if enough(&answer) {
			cancel()
		}
	})
	return answers
}

// findCuts maps each running broker without contact with the quorum to the running brokers that it cannot reach.
func (svc *ClusterService) findCuts(ctx context.Context) map[int32][]int32 {
	first, err := extension.Do(ctx, svc.client.Seed(), admincall.QuorumContact, extension.None{})
	if err != nil || !slices.ContainsFunc(first.Brokers, func(b admincall.BrokerContact) bool { return !b.Reachable }) {
		return nil
	}
	running := map[int32]*contact{}
	for _, answer := range svc.askBrokers(ctx, &first, func(*contact) bool { return false }) {
		if answer != nil {
			running[answer.Node] = answer
		}
	}
	cuts := map[int32][]int32{}
	for id, answer := range running {
		for _, b := range answer.Brokers {
			if !answer.InContact && !b.Reachable && running[b.ID] != nil {
				cuts[id] = append(cuts[id], b.ID)
			}
		}
	}
	return cuts
}
