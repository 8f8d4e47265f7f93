package gate

import (
	"chronik/actors/cluster"
	"chronik/protocol/acl"
	"chronik/protocol/config"
	"chronik/wal"
)

// Cache holds a connection's recent authorization decisions. The zero value is empty, and small.
type Cache struct{ verdicts *verdicts }

// verdicts are valid for one image, configuration, principal and claim. They hold no image: an idle connection would
// keep it in memory.
type verdicts struct {
	index     wal.Index
	config    *config.Broker
	principal string
	claim     acl.Claim
	slots     [32]verdict
}

type verdict struct {
	permission Permission
	allowed    bool
	name       string
	observed   int64 // the observation for which this permission was already recorded
}

const maxCachedName = 255

// slot returns the cache slot for a decision. After a hash collision, it holds a different decision.
func (c *Cache) slot(im *cluster.Image, cfg *config.Broker, s *Subject, p Permission, name string) *verdict {
	if len(name) > maxCachedName {
		return &verdict{}
	}
	if c.verdicts == nil {
		c.verdicts = &verdicts{}
	}
	v := c.verdicts
	if v.index != im.Index || v.config != cfg || v.principal != s.Principal || v.claim != s.Claim {
		*v = verdicts{index: im.Index, config: cfg, principal: s.Principal, claim: s.Claim}
	}
	hash := uint(p.Operation)
	for i := range len(name) {
		hash = hash*31 + uint(name[i])
	}
	return &v.slots[hash%uint(len(v.slots))]
}
