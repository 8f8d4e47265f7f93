package api

import (
	"time"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
)

// listMembers returns the members of all user groups. It first catches up with the metadata log, since cluster links and
// `apply` remove members based on the response.
func listMembers(c *Call, _ *extension.None, reply respond[admincall.UserGroups]) {
	const timeout = 3 * time.Second
	catchUpMetadata(c, timeout, func(stale bool) {
		if stale {
			reply(nil, extension.Errorf(kerror.RequestTimedOut, "the node cannot reach its metadata leader"))
			return
		}
		im, access := c.View().Image(), &c.Config().Access
		reply(&admincall.UserGroups{Supported: im.AtLeast(cluster.Level6), FromTokens: im.HasClaimSetting(access),
			Claim: im.GroupsClaim(), DeniesTokens: im.DeniesTokenGroups(access), Members: im.Rules().Members.List()}, nil)
	})
}

// alterMembers removes and adds members of a user group. If any name is invalid, nothing changes. If some changes exceed a
// limit, the others are still applied, and the first error is returned.
func alterMembers(c *Call, r *admincall.AlterMembersRequest, reply respond[extension.None]) {
	var cmd message.AlterMembers
	for _, user := range r.Remove {
		cmd.Changes = append(cmd.Changes, message.MemberChange{Member: acl.Member{Group: r.Group, User: user}, Remove: true})
	}
	for _, user := range r.Add {
		cmd.Changes = append(cmd.Changes, message.MemberChange{Member: acl.Member{Group: r.Group, User: user}})
	}
	for _, change := range cmd.Changes {
		if err := change.Validate(); err != nil {
			reply(nil, extension.Errorf(kerror.InvalidRequest, "%v", err))
			return
		}
	}
	// The leader may run a release that does not know the command.
	if err := c.Image().Require(cluster.Level6, "storing the members of a group"); err != nil {
		reply(nil, extension.ErrorFor(kerror.UnsupportedVersion, err.Error()))
		return
	}
	var got message.AccessResults
	c.propose(message.CmdAlterMembers, cmd, false, commandPatience, &got, func(code kerror.Code, text string) {
		for _, result := range got.Results {
			if code == kerror.None {
				code, text = result.Code, result.Message
			}
		}
		reply(&extension.None{}, extension.ErrorFor(code, text))
	})
}

func whoAmI(c *Call, _ *extension.None, reply respond[admincall.Identity]) {
	s := c.subject()
	policy := c.Image().Policy(&c.Config().Access, s.Principal, s.Claim)
	reply(&admincall.Identity{Principal: s.Principal, Host: s.Host, Groups: policy.Groups}, nil)
}
