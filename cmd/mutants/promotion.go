package main

var promotionTests = []string{"-count=1 ./actors/link ./actors/link/simtest", "-count=1 -run Mirror ./actors/metadata/..."}

// promotionMutants are faults in the control of cluster links.
var promotionMutants = []mutant{
	{"LINK", "a drain ignores a producer at the source", "actors/link/drain.go",
		"if known && end > old && d.readAt > d.settledAt {", "if false {", promotionTests},
	{"LINK", "a drain ignores new partitions", "actors/link/drain.go",
		" || int(s.Partitions) != len(t.Partitions)", "", promotionTests},
	{"LINK", "uncommitted records count as copied", "actors/link/drain.go",
		"at.End != sourceEnd || ", "", promotionTests},
	{"LINK", "a late release ends a newer fence", "actors/link/peer.go",
		" && m.Attempt == req.Attempt", "", promotionTests},
	{"LINK", "a diverged topic continues in place", "actors/link/rejoin.go",
		"if slices.Equal(ends, role.Ends) {", "if slices.Equal(ends, ends) {", promotionTests},
	{"LINK", "an abandoned drain keeps its fence", "actors/link/promotion.go",
		"if p.draining() && p.request().Fence {", "if false {", promotionTests},
	{"LINK", "a fenced topic's end is final with an open transaction", "actors/link/poll.go",
		" || at.Stable != at.End", "", promotionTests},
	{"LINK", "a node keeps its block of producer ids", "actors/producerid/producerid.go",
		" && a.next >= a.node.View.Image().ProducerSkip.To", "", promotionTests},
	{"LINK", "a mirror is copied anew at a lower epoch", "actors/metadata/mirrors.go",
		"max(s.Term, l.MinTerm)", "s.Term", promotionTests},
	{"LINK", "a topic is promoted on outdated evidence", "actors/metadata/mirrors.go",
		" || old.Revision != m.Revision", "", promotionTests},
	{"LINK", "a restored cluster shares its producer ids with the original", "actors/metadata/restore.go",
		"leaveInheritedProducers(im)", "", []string{"-count=1 -run TestRestoresLeave ./actors/metadata/..."}},
	{"LINK", "the source deletes the schemas of a promoted topic", "protocol/schemaclient/import.go",
		" && (m.Added[v] || !m.keeps(v.Subject))", "", schemaTests},
	{"LINK", "a topic is promoted without its unreadable subject", "actors/link/linksync/schemas.go",
		" || f.Unlisted }", " }", schemaTests},
	{"LINK", "a subject that was deleted here counts as copied", "actors/link/linksync/schemas.go",
		"delete(s.imported, v.Subject)", "_ = v", schemaTests},
	{"LINK", "offsets of a diverged topic count for its mirror", "actors/group/catalog.go",
		"return t.StoredAs()", "return t.ID", []string{"-count=1 -run ReplacedTopic ./actors/group"}},
	{"LINK", "the checklist is not read during the drain", "actors/link/drain.go",
		"err == nil && open != nil", "false", checklistTests},
	{"LINK", "a confirmation accepts every item of the checklist", "actors/link/checklist/checklist.go",
		"i.Needs != Fix && named", "i.Needs != Fix || named", checklistTests},
	{"LINK", "a new link forgets what the last one copied", "actors/metadata/links.go",
		"l.Inherit(d.im, earlier)", "_ = earlier", checklistTests},
	{"LINK", "a new link on the new primary undoes revocations", "actors/cluster/cluster_link.go",
		"l.HandedOver = sortedUnion(l.HandedOver, f.HandedOver)", "", checklistTests},
	{"LINK", "a mirror is created before its Deny", "actors/link/linksync/syncer.go",
		"s.scope.upcoming = topics", "", []string{"-count=1 -run DenyPrecedes ./actors/link/simtest"}},
	{"LINK", "link create makes a mirror before its Deny", "actors/link/create.go",
		"aclsFirst && s.needsMirror()", "aclsFirst && false", []string{"-count=1 -run CopiesACLsFirst ./actors/link/simtest"}},
	{"LINK", "link create follows a drill", "actors/link/create.go",
		" && k.command.Create != nil && !s.drill", "", drillTests},
	{"LINK", "ending a drill deletes the new primary", "actors/link/drill.go",
		"case follows(role, t):", "case follows(role, t) && false:", drillTests},
	{"LINK", "a stopped mirror counts as a drill", "actors/link/promote.go",
		"drill && r.intact(t)", "drill", drillTests},
}

var (
	checklistTests = []string{"-count=1 -run Promotion|Drain|Revocations ./actors/link ./actors/link/simtest"}
	drillTests     = []string{"-count=1 -run Drill ./actors/link ./actors/link/simtest"}
)

var schemaTests = []string{"-count=1 -run Subject ./actors/link/linksync/..."}
