package metadata

import (
	"fmt"
	"maps"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/acl"
	"chronik/protocol/kerror"
)

// renameOrphan frees the name of an orphaned mirror, and returns the renamed topic. Grants are not copied to the new name,
// where the source's revocations would not reach them. A Deny for a placeholder keeps the topic closed under
// allow.everyone.if.no.acl.found.
func (d *decider) renameOrphan(t *cluster.Topic) *cluster.Topic {
	return d.rename(t, d.asideName(t.Name, "orphaned-"), func(a acl.ACL) acl.ACL {
		if a.Permission == acl.Deny {
			return a
		}
		return acl.ACL{Resource: acl.Topic, Pattern: acl.Literal, Name: a.Name, Principal: "User:chronik-orphan-placeholder",
			Host: acl.Wildcard, Operation: acl.All, Permission: acl.Deny}
	})
}

// suspendRetention keeps the records of an orphan that is promoted. They may be long past their retention.
func (d *decider) suspendRetention(t *cluster.Topic) {
	configs := map[string]string{}
	maps.Copy(configs, t.Configs)
	configs["retention.ms"], configs["retention.bytes"] = "-1", "-1"
	d.add(record{Configs: &configsRecord{Type: resourceTopic, Name: t.Name, Configs: configs}})
}

// dropOrphanACLs deletes the ACLs for the name that renameOrphan gave a topic, since a later orphan may get that name.
func (d *decider) dropOrphanACLs(t *cluster.Topic) {
	if t.Mirror.FormerName == "" {
		return
	}
	var access accessRecord
	for _, a := range d.im.Rules().ACLs.All() {
		if a.Resource == acl.Topic && a.Pattern == acl.Literal && a.Name == t.Name {
			access.Remove = append(access.Remove, a)
		}
	}
	if !access.empty() {
		d.add(record{Access: &access})
	}
}

// pruneOrphans deletes orphaned mirrors, unless one of them has changed.
func (d *decider) pruneOrphans(orphans []message.MirrorChange) decision {
	var c message.DeleteTopics
	for _, o := range orphans {
		t := d.im.Topics[o.Topic]
		if t == nil || t.StoredAs() != o.StoredAs || !d.im.Prunable(t) || t.Mirror.Revision != o.Mirror.Revision {
			return refuse(kerror.InvalidUpdateVersion, fmt.Sprintf("topic %s has just changed; try again", o.Topic))
		}
		c.Topics = append(c.Topics, message.TopicName{Name: t.Name})
	}
	return d.deleteTopics(&c)
}
