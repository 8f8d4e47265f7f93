package linksync

import (
	"slices"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/acl"
)

// placeholderPrincipal is the principal of dummy Deny ACLs, which keep allow.everyone.if.no.acl.found from opening a resource
// that has no other ACL.
const placeholderPrincipal = acl.UserPrefix + "chronik-link-placeholder"

// accessChange orders the changes of ACLs and members, so that a pass can stop after any command without giving
// anyone a right that neither the old nor the new state gives.
type accessChange struct {
	have           *acl.Set
	create, remove []acl.ACL
	members        []message.MemberChange
	allowIfNoACL   bool
}

// addTo adds the commands to a plan. Denies are created first and deleted last. Members change after the old grants
// are deleted, and before the new ones are created.
func (c accessChange) addTo(p *plan) {
	newGrants, newDenials := byPermission(c.create)
	oldGrants, oldDenials := byPermission(c.remove)
	if len(c.members) == 0 {
		createACLs(p, slices.Concat(newDenials, newGrants))
		deleteACLs(p, slices.Concat(oldGrants, oldDenials))
		return
	}
	placeholders := c.placeholders(oldGrants, newDenials)
	for _, a := range placeholders {
		p.own(cluster.Fingerprint(a)) // if this pass is interrupted, the next one deletes it
	}
	createACLs(p, slices.Concat(newDenials, placeholders))
	// With allowIfNoACL, deleting a grant can open a resource, and creating one can close it.
	skipAfterRefusal(p, c.allowIfNoACL, func() { deleteACLs(p, oldGrants) })
	alterMembers(p, c.members)
	skipAfterRefusal(p, !c.allowIfNoACL, func() {
		createACLs(p, newGrants)
		deleteACLs(p, slices.Concat(oldDenials, placeholders))
	})
}

// exposes reports whether a topic is open to more users than intended because im lacks part of the change.
func (c accessChange) exposes(im *cluster.Image, topic string) bool {
	rules := im.Rules()
	stored := onTopic(rules.ACLs.All(), topic)
	open := c.allowIfNoACL && len(stored) == 0
	for _, a := range onTopic(c.create, topic) {
		missingDeny := a.Permission == acl.Deny && !rules.ACLs.Has(a)
		if open || missingDeny {
			return true
		}
	}
	oldGrants, _ := byPermission(onTopic(c.remove, topic))
	if slices.ContainsFunc(oldGrants, rules.ACLs.Has) {
		return true
	}
	grants, denials := byPermission(stored)
	return slices.ContainsFunc(c.members, func(m message.MemberChange) bool {
		namesGroup := func(a acl.ACL) bool { return a.Principal == acl.GroupPrefix+m.Group }
		if m.Remove {
			return rules.Members.Has(m.Member) && slices.ContainsFunc(grants, namesGroup)
		}
		return !rules.Members.Has(m.Member) && slices.ContainsFunc(denials, namesGroup)
	})
}

// placeholders returns a Deny for each resource that would have no ACL between its old grants and its new ones, and
// so be open to everyone.
func (c accessChange) placeholders(oldGrants, newDenials []acl.ACL) (denials []acl.ACL) {
	if !c.allowIfNoACL || len(oldGrants) == 0 {
		return nil
	}
	covered := map[acl.ACL]bool{}
	for _, a := range slices.Concat(c.have.Without(oldGrants...).All(), newDenials) {
		covered[placeholderFor(a)] = true
	}
	for _, grant := range oldGrants {
		if deny := placeholderFor(grant); !covered[deny] {
			covered[deny] = true
			denials = append(denials, deny)
		}
	}
	return denials
}

func placeholderFor(a acl.ACL) acl.ACL {
	return acl.ACL{Resource: a.Resource, Pattern: a.Pattern, Name: a.Name, Principal: placeholderPrincipal,
		Host: acl.Wildcard, Operation: acl.Describe, Permission: acl.Deny}
}

// skipAfterRefusal sets command.widens on the commands that add appends to the plan.
func skipAfterRefusal(p *plan, skip bool, add func()) {
	first := len(p.commands)
	add()
	for i := first; i < len(p.commands); i++ {
		p.commands[i].widens = skip
	}
}

func createACLs(p *plan, acls []acl.ACL) {
	addCommands(p, message.CmdAlterACLs, acls, func(chunk []acl.ACL) message.AlterACLs { return message.AlterACLs{Create: chunk} })
}

func deleteACLs(p *plan, acls []acl.ACL) {
	addCommands(p, message.CmdAlterACLs, acls, func(chunk []acl.ACL) message.AlterACLs {
		c := message.AlterACLs{CopiedFrom: p.history.sourceID}
		for _, a := range chunk {
			c.Delete = append(c.Delete, acl.Filter{Resource: a.Resource, Pattern: a.Pattern, Name: &a.Name, Principal: &a.Principal,
				Host: &a.Host, Operation: a.Operation, Permission: a.Permission})
		}
		return c
	})
}

// alterMembers puts all changes of a user into one command. Otherwise a user who moves between two groups would
// escape the Denies of both for a time.
func alterMembers(p *plan, changes []message.MemberChange) {
	var users []string
	byUser := map[string][]message.MemberChange{}
	for _, change := range changes {
		if byUser[change.User] == nil {
			users = append(users, change.User)
		}
		byUser[change.User] = append(byUser[change.User], change)
	}
	var chunk []message.MemberChange
	for i, user := range users {
		chunk = append(chunk, byUser[user]...)
		if i == len(users)-1 || len(chunk)+len(byUser[users[i+1]]) > changesPerCommand {
			body := message.AlterMembers{Changes: chunk, CopiedFrom: p.history.sourceID}
			p.commands = append(p.commands, command{kind: message.CmdAlterMembers, body: body, changes: len(chunk)})
			chunk = nil
		}
	}
}

func byPermission(acls []acl.ACL) (grants, denials []acl.ACL) {
	for _, a := range acls {
		switch a.Permission {
		case acl.Allow:
			grants = append(grants, a)
		case acl.Deny:
			denials = append(denials, a)
		}
	}
	return grants, denials
}
