package main

const (
	revocationTests = "-count=1 -run TestRevocationUnderFaults|TestIsolatedNodeStopsServing ./actors/actortest"
	gateTests       = "-count=1 ./actors/api"
)

// accessMutants are holes in authorization.
var accessMutants = []mutant{
	{"ACL", "closing a connection ends its pause", "actors/connection/quota.go",
		"left == 0 || shared(next)", "left == 0 || c.left || shared(next)",
		[]string{"-count=1 -run TestClosingDoesNotEnd ./actors/actortest"}},
	{"ACL", "automatic creation ignores the mutation quota", "actors/api/metadata.go",
		"m.Mutations = c.quotas.Mutations()", "", []string{"-count=1 -run TestAutoCreationUses ./actors/actortest"}},
	{"ACL", "a refused topic is charged", "actors/access/throttle/mutations.go",
		"charge.Refund()", "_ = charge", []string{"-count=1 -run TestRefusedTopicsAre ./actors/actortest"}},
	{"ACL", "a PKCS12 trust store trusts the chain of its key", "protocol/keystore/pkcs12.go",
		`bag.attribute(oidTrusted) != ""`, "der != nil", []string{"-count=1 ./protocol/keystore"}},
	{"ACL", "only the node's own certificate is checked for expiry", "actors/access/auth/certificates.go",
		"slices.MinFunc(needed, byExpiry)", "needed[0]", []string{"-count=1 ./actors/access/auth"}},
	{"ACL", "a listing of share offsets names hidden topics", "actors/group/share_offsets.go",
		"ask := req.Groups[0]", "ask := &req.Groups[0]", []string{"-count=1 -run TestShareOffsetsList ./actors/inprocess"}},
	{"ACL", "one user may take all of a pool", "actors/node/budget/pool.go",
		"return Share(free, p.byUser[user])", "return limit - p.Load()",
		[]string{"-count=1 -run TestOneUser ./actors/inprocess"}},
	{"ACL", "a muted connection is still read", "actors/netio/memory.go",
		" || s.paced())", ")", []string{"-count=1 -run TestThrottledProducer ./actors/inprocess"}},
	{"ACL", "changes outside the metadata are not audited", "actors/api/gate.go",
		"	c.auditEffect(r.effect)\n", "", []string{"-count=1 -run TestAuditLog ./actors/inprocess"}},
	{"ACL", "a fetch that has waited is not authorized again", "actors/api/gate.go",
		"	if c.Image() == im {\n", "	if c.Image() != nil {\n", []string{revocationTests}},
	{"ACL", "a connection keeps its decisions when the ACLs change", "actors/access/gate/cache.go",
		"v.index != im.Index || v.config != cfg", "v.config != cfg", []string{gateTests}},
	{"ACL", "a node that is cut off trusts its ACLs for ever", "actors/cluster/access.go",
		"now-at <= maxAge ||", "now-at <= 1000*maxAge ||", []string{revocationTests}},
	{"ACL", "an observed principal may give itself ACLs", "actors/access/gate/gate.go",
		"p == (Permission{acl.Alter, acl.Cluster}) ||", "", []string{gateTests}},
	{"ACL", "a regular expression matches topics that the member may not describe", "actors/group/access.go",
		"return !v.call.MayUseTopic(acl.Describe, name)", "return false",
		[]string{"-count=1 -run TestRegexFollowsACLs ./actors/inprocess"}},
	{"ACL", "a streams group creates topics without the permission", "actors/group/access.go",
		"if may != nil && !may(acl.Create, topic) {", "if may != nil && !may(acl.Describe, topic) {",
		[]string{"-count=1 -run TestStreamsGroupNeedsCreate ./actors/inprocess"}},
}
