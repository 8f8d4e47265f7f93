package main

var userGroupTests = []string{"-count=1 -run Groups|Claim|Members ./protocol/acl ./actors/access/gate ./actors/link/linksync"}

// userGroupMutants give a login more than its groups allow.
var userGroupMutants = []mutant{
	{"AUTH", "unknown groups escape a Deny", "protocol/acl/policy.go",
		"case possible.deny != nil:", "case false:", userGroupTests},
	{"AUTH", "a cached decision outlasts the token", "actors/access/gate/cache.go",
		" || v.claim != s.Claim", "", userGroupTests},
	{"AUTH", "a node without the groups claim ignores a Deny", "actors/cluster/user_groups.go",
		"name = max(name, value)", "name = min(name, value)", userGroupTests},
	{"AUTH", "an upgrade makes stored ACLs for groups deny", "actors/cluster/user_groups.go",
		" && im.TokensHaveGroups(a) {", " {", userGroupTests},
	{"AUTH", "a standby without the groups claim ignores a Deny", "actors/link/linksync/members.go",
		"if x.groups.FromTokens || x", "if false && x", userGroupTests},
	{"AUTH", "deleting a link lifts the Denies for tokens", "actors/cluster/user_groups.go",
		"(found || im.DeniesTokenGroups(", "(found || false && im.DeniesTokenGroups(", userGroupTests},
	{"AUTH", "a member that is held back escapes a Deny", "actors/link/linksync/members.go",
		"denials = append(denials, a)", "_ = a", userGroupTests},
	{"AUTH", "the source's members get local rights", "actors/link/linksync/members.go",
		"local[a.Principal] = true", "local[a.Principal] = false", userGroupTests},
	{"AUTH", "a source that hides its members revokes them", "actors/link/linksync/members.go",
		"!source[m] && x.groups.Supported", "!source[m]", userGroupTests},
}
