package main

const (
	revocationTests = "-count=1 -run TestRevocationUnderFaults|TestIsolatedNodeStopsServing ./actors/actortest"
	gateTests       = "-count=1 ./actors/api"
)

// accessMutants are holes in authorization.
var accessMutants = []mutant{
	{"ACL", "a fetch that has waited is not authorized again", "actors/api/gate.go",
		"	if c.Image() == im {\n", "	if c.Image() != nil {\n", []string{revocationTests}},
	{"ACL", "a connection keeps its decisions when the ACLs change", "actors/api/gate.go",
		"v.index != im.Index || v.config != cfg", "v.config != cfg", []string{gateTests}},
	{"ACL", "a node that is cut off trusts its ACLs for ever", "actors/cluster/access.go",
		"now-at <= maxAge ||", "now-at <= 1000*maxAge ||", []string{revocationTests}},
	{"ACL", "an observed principal may give itself ACLs", "actors/api/gate.go",
		"p == (permission{acl.Alter, acl.Cluster}) ||", "", []string{gateTests}},
	{"ACL", "a regular expression matches topics that the member may not describe", "actors/group/access.go",
		"return !v.call.MayUseTopic(acl.Describe, name)", "return false",
		[]string{"-count=1 -run TestRegexFollowsACLs ./actors/inprocess"}},
	{"ACL", "a streams group creates topics without the permission", "actors/group/access.go",
		"if may != nil && !may(acl.Create, topic) {", "if may != nil && !may(acl.Describe, topic) {",
		[]string{"-count=1 -run TestStreamsGroupNeedsCreate ./actors/inprocess"}},
}
