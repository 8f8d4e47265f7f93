package main

var userGroupTests = []string{"-count=1 -run Groups|Claim|Members ./protocol/acl ./actors/access/gate ./actors/link/linksync"}

// userGroupMutants give a login more than its groups allow.
var userGroupMutants = []mutant{
	{"AUTH", "unknown groups escape a Deny", "protocol/acl/policy.go",
		"case possible.deny != nil:", "case false:", userGroupTests},
	{"AUTH", "a cached decision outlasts the token", "actors/access/gate/cache.go",
		" || v.claim != s.Claim", "", userGroupTests},
	{"AUTH", "a node without the groups claim ignores a Deny", "actors/cluster/user_groups.go",
		"if found && !strings", "if !found && found && !strings", userGroupTests},
	{"AUTH", "an upgrade makes stored ACLs for groups deny", "actors/cluster/user_groups.go",
		" && im.UsesClaims(a) {", " {", userGroupTests},
	{"AUTH", "a standby without the groups claim ignores a Deny", "actors/link/linksync/members.go",
		"if x.groups.FromTokens || (", "if false || (", userGroupTests},
	{"AUTH", "a source that hides its members revokes them", "actors/link/linksync/members.go",
		"!source[m] && x.groups.Supported:", "!source[m]:", userGroupTests},
}
