package main

var (
	linkSyncTests = []string{"-count=1 ./actors/link/linksync/..."}
	rescueTests   = []string{"-count=1 -run Rescue ./cmd/chronik-server"}
	tailTests     = []string{"-count=1 -run Tail|PromotionOffset ./cmd/chronik-server/admin"}
	exportTests   = []string{"-count=1 -run HashesNeed ./actors/inprocess"}
)

// linkSyncMutants are faults in the client of cluster links, and in what they copy besides records.
var linkSyncMutants = []mutant{
	{"SYNC", "another cluster gets requests", "actors/link/kafkaclient/handshake.go",
		"case c.ClusterID() != \"\" && c.ClusterID() != *resp.ClusterID:", "case false:", []string{"-count=1 ./actors/link/kafkaclient"}},
	{"SYNC", "a group in use takes copied offsets", "actors/group/offset_copies.go",
		"(own && !pass.Reversed)", "(own && false)", []string{"-count=1 -run Copie ./actors/group"}},
	{"SYNC", "an offset is copied beyond the mirror's end", "actors/link/linksync/offsets.go",
		"case o.Offset > int64(ends[o.Partition]):", "case false:", linkSyncTests},
	{"SYNC", "unstable offsets are copied", "actors/link/linksync/offsets_source.go",
		"{RequireStable: true}", "{}", linkSyncTests},
	{"SYNC", "offsets of a diverged log stay", "actors/metadata/mirrors.go",
		", Replaces: s.Replaces}", "}", linkSyncTests},
	{"SYNC", "a former primary rewinds a group that has moved to it", "actors/cluster/mirror.go",
		" && position <= p.SourceEnd", "", linkSyncTests},
	{"SYNC", "a former primary forgets its role", "actors/link/linksync/syncer.go",
		"l != nil && l.Diverged", "l != nil && false", linkSyncTests},
	{"SYNC", "the link copies its own fence", "actors/link/linksync/acls.go",
		" || x.ownFence(a)", "", linkSyncTests},
	{"SYNC", "a cluster grant that was revoked before an upgrade returns", "actors/link/linksync/cluster_acls.go",
		" || x.sourceCopied.ACL(a)", "", linkSyncTests},
	{"SYNC", "a withheld Deny of an implied operation is not reported", "actors/link/linksync/cluster_acls.go",
		"grant.Operation.Implies(deny.Operation)", "sameOperation(grant, deny)", linkSyncTests},
	{"SYNC", "a resource is open between its old and new grants", "actors/link/linksync/access_change.go",
		"slices.Concat(newDenials, placeholders)", "newDenials", linkSyncTests},
	{"SYNC", "a super user's password is replaced", "actors/link/linksync/users.go",
		"case super || ", "case super && false || ", linkSyncTests},
	{"SYNC", "anyone gets password hashes without an authorizer", "actors/api/admin_users_export.go",
		".Granted(", ".Permits(", exportTests},
	{"SYNC", "password hashes are sent in plaintext", "actors/api/admin_users_export.go",
		"!c.Client.Session.Encrypted()", "false", exportTests},
	{"SYNC", "an HTTP error quotes the response", "actors/netio/http.go",
		"{}, withoutResponse(err)", "{}, err", []string{"-count=1 -run HTTP ./actors/netio"}},

	{"ASIDE", "a conflicting schema version is deleted without a copy", "protocol/schemaclient/aside.go",
		"err = cmp.Or(err, m.add(ctx, s))", "_ = s", linkSyncTests},
	{"ASIDE", "a writable topic's schema version is moved", "actors/link/linksync/schema_conflicts.go",
		"return t.Mirror.Copying() && t.Mirror.Link == s.Link.Name", "return true", linkSyncTests},
	{"ASIDE", "a referenced schema version is moved", "protocol/schemaclient/aside.go",
		"len(users) > 0", "len(users) > 1", linkSyncTests},
	{"ASIDE", "a moved schema version gets more readers", "actors/link/linksync/schema_conflicts.go",
		"if !access.Authorize || ", "if true || ", linkSyncTests},
	{"RESCUE", "a rescue misses what the promotion aborted", "cmd/chronik-server/admin/rescue_log.go",
		"ok && marker.Commit", "ok && marker.Commit && false", tailTests},
	{"RESCUE", "a rescue takes aborted records", "cmd/chronik-server/admin/rescue_log.go",
		" || b.aborted", "", tailTests},
	{"RESCUE", "a rescue takes an unknown promotion for the end", "cmd/chronik-server/admin/rescue.go",
		"p.End > 0 && recorded", "p.End > 0", tailTests},
	{"RESCUE", "a repeated replay duplicates", "cmd/chronik-server/admin/rescue_replay.go",
		"return note(p.End)", "return nil", rescueTests},
	{"RESCUE", "a replay splits a transaction", "cmd/chronik-server/admin/rescue_replay.go",
		"if i >= 0 && t.Transactional > 0", "if i >= 0 && false", rescueTests},
	{"RESCUE", "a replay overwrites compacted values unasked", "cmd/chronik-server/admin/rescue.go",
		"if !r.Overwrite", "if false", rescueTests},
	{"RESCUE", "a replay writes to a drill's topic", "cmd/chronik-server/internal/linkcmd/rescue.go",
		"cluster.Promoted && !t.Drill", "cluster.Promoted", rescueTests},
	{"RESCUE", "a carried schema refers to the other side's version", "protocol/schemaclient/carry.go",
		"s.References[i].Version = numbers[referenced(s, ref)]", "s.References[i] = ref", rescueTests},
}
