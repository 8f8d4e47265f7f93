package config

import (
	"cmp"
	"slices"
	"strings"
)

// scope defines how a setting is handled when its value differs between the nodes of a cluster.
type scope struct {
	name string // in the manual
	// registered settings are stored in the metadata, and a difference is reported.
	registered bool
	// merge returns the value that all nodes use. It is commutative and associative. If nil, each node uses its own.
	merge func(a, b value) value
	// controller marks settings that the metadata leader applies. It is enough to set them on the dedicated controllers.
	controller bool
	// retains marks settings that protect stored data from deletion, and so must outlast the nodes that set them.
	retains bool
	// access marks access control. Every role needs it, and no node takes it from another.
	access bool
	// clusterOnly marks settings that can be set only as a dynamic default, so that nodes never differ.
	clusterOnly bool
}

// The scopes that are not registered.
var (
	perNode      = scope{name: "node"}
	atBootstrap  = scope{name: "bootstrap"}
	verified     = scope{name: "verified"} // by the peer handshake, or by the object store's owner marker
	sharedSecret = scope{name: "secret"}
	clusterOnly  = scope{name: "cluster", clusterOnly: true}
)

// The scopes that are registered.
var (
	compared       = scope{name: "compared", registered: true}
	comparedAccess = scope{name: "compared, controllers too", registered: true, access: true}

	highest          = preferring("highest", compareLimits)
	longestRetention = highest.retaining()
	lowest           = preferring("lowest", func(a, b value) int { return compareLimits(b, a) })
	falseWins        = firstOf("false", "true")
	mostReplicas     = preferring("highest", func(a, b value) int { return cmp.Compare(replicaRank(a), replicaRank(b)) })
	mostFrequent     = preferring("lowest above 0", func(a, b value) int {
		return cmp.Compare(cmp.Or(b.num, never), cmp.Or(a.num, never))
	})
	// Each of compact and delete removes records that the other keeps, so neither can win.
	commonPolicies = scope{name: "agreed: what all list", registered: true, retains: true, merge: intersect}
)

// preferring returns the scope in which the greatest value by compare wins.
func preferring(rule string, compare func(a, b value) int) scope {
	return scope{name: "agreed: " + rule, registered: true, merge: func(a, b value) value {
		if cmp.Or(compare(a, b), strings.Compare(a.text, b.text)) < 0 {
			return b
		}
		return a
	}}
}

// firstOf returns the scope in which the value that comes first in order wins.
func firstOf(order ...string) scope {
	return preferring(strings.Join(order, " before "), func(a, b value) int {
		return slices.Index(order, b.text) - slices.Index(order, a.text)
	})
}

func (s scope) forController() scope {
	s.controller = true
	return s
}

func (s scope) retaining() scope {
	s.retains = true
	return s
}

// compareLimits compares numbers of which a negative one means no limit.
func compareLimits(a, b value) int {
	return cmp.Or(cmp.Compare(a.real, b.real), cmp.Compare(limitOf(a.text), limitOf(b.text)))
}

// replicaRank orders replication factors. -1 means up to three.
func replicaRank(v value) float64 {
	if v.num < 0 {
		return 2.5
	}
	return float64(v.num)
}

func intersect(a, b value) value {
	both := slices.DeleteFunc(slices.Clone(a.list), func(e string) bool { return !slices.Contains(b.list, e) })
	return value{text: strings.Join(both, ","), list: both}
}
