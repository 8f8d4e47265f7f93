package table

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"

	"chronik/actors/registry/registrycall"
	"chronik/protocol/acl"
	"chronik/protocol/config"
	"chronik/protocol/iceberg/datafile"
	"chronik/protocol/schemaapi"
)

// authorize decides whether the ACLs allow decoding with a schema, which reveals it to the table's readers. e may be nil.
func (w *write) authorize(e *registrycall.Entry, done func(allowed bool, err error)) {
	if e == nil || w.deniedReader(subjectsOf(e)) == "" {
		done(true, nil)
		return
	}
	// As in the registry, subjects of soft-deleted versions grant access too. Below feature level 6, the entry lacks them.
	path := fmt.Sprintf("/schemas/ids/%d/subjects?deleted=true&subject=%s", e.ID, url.QueryEscape(e.Context))
	askRegistry(w, path, func(subjects []string, _ bool, err error) {
		reader := w.deniedReader(slices.Concat(subjects, e.Subjects))
		if err == nil && reader != "" && !w.lookups.warned {
			w.lookups.warned = true
			w.node.Env.Log.Warn("table keeps records undecoded; grant the principal Describe on the schema's subject",
				"topic", w.topic.Name, "principal", reader, "schema", e.ID, "subjects", subjects[:min(len(subjects), 3)])
		}
		done(reader == "", err)
	})
}

// deniedReader returns a reader of the table from whom a schema of these subjects must be hidden, or "".
//
// Records do not identify their producer. Unless the check is strict, a schema is allowed if some producer of the topic may
// read it. Otherwise every reader who could select the schema, by producing or by altering configs, must be allowed to read it.
func (w *write) deniedReader(subjects []string) (denied string) {
	broker := w.node.Config()
	strict := broker.StrictTableACLs
	// Tables of release 0.4.0 keep decoding: their producers may be super users, or log in to the registry as another user.
	enforced := broker.Access.Authorize && (strict || datafile.Upgraded(w.request.Schema))
	cfg, _ := config.EffectiveTopic(w.topic.Configs, broker) // valid despite an error
	if !enforced || w.hasSubject(cfg, subjects) {            // setting a subject needs the right to read it
		return ""
	}
	var owners []string
	shared := slices.ContainsFunc(subjects, isShared)
	for _, subject := range subjects {
		owners = append(owners, schemaapi.TopicOf(subject))
	}
	rules, topic := w.image().Rules(), w.topic.Name
	clients := rules.ACLs.Clients(append([]string{topic}, owners...), rules.Members)
	var claimable []string // the groups that any client's token may add
	for _, c := range clients {
		if acl.IsGroup(c.Principal) && w.image().TokensHaveGroups(&broker.Access) {
			claimable = append(claimable, c.Principal)
		}
	}
	claimable = slices.Compact(claimable)
	for _, c := range clients {
		login := aclLogin{c, broker.Access.Policy, rules.ACLs}
		allowed := func(op acl.Operation, resource acl.ResourceType, name string) bool {
			return login.decide("", op, resource, name).Allowed
		}
		may := func(op acl.Operation) bool { return allowed(op, acl.Topic, topic) }
		if !strict && allowed(acl.Alter, acl.Cluster, acl.ClusterName) {
			continue // administrators can grant themselves any right, and their rights say nothing about the topic's producers
		}
		if blind := login.rightsWithoutDescribe(claimable, topic, owners); strict || blind(acl.Write) != "" || blind(acl.AlterConfigs) != "" {
			denied = cmp.Or(denied, blind(acl.Read))
		}
		if slices.ContainsFunc(owners, func(owner string) bool { return allowed(acl.Describe, acl.Topic, owner) }) {
			// Otherwise one user with rights on all topics, such as Kafka Connect, would open all their schemas.
			vouches := shared || !allowed(acl.Describe, acl.Topic, acl.Wildcard)
			if !strict && vouches && may(acl.Write) {
				return ""
			}
		}
	}
	return denied
}

// aclLogin evaluates ACLs on behalf of one client.
type aclLogin struct {
	client acl.Client
	policy acl.Policy
	acls   *acl.Set
}

// decide authorizes an operation as if the client's token listed the group claimed, or no group if claimed is "".
func (l aclLogin) decide(claimed string, op acl.Operation, resource acl.ResourceType, name string) acl.Decision {
	l.policy.Groups = acl.Groups{Stored: l.client.Groups, Claim: acl.Claim{Groups: claimed}}
	return l.policy.Decide(l.acls, acl.Request{Principal: l.client.Principal, Host: l.client.Host, Operation: op,
		Resource: resource, Name: name})
}

// rightsWithoutDescribe returns a function that tests whether the client can have a right on topic while it has Describe
// on none of the owners, the topics to which a schema's subjects belong. The client's token may list any combination of
// the claimable groups, so in doubt it has the right. The function returns the principal that grants the right, or "".
func (l aclLogin) rightsWithoutDescribe(claimable []string, topic string, owners []string) func(acl.Operation) string {
	denies := func(group string, op acl.Operation, name string) bool {
		d := l.decide(group, op, acl.Topic, name)
		return !d.Allowed && d.Rule != nil
	}
	// Joining a group may hide an owner, and leave the topic readable.
	open := slices.DeleteFunc(slices.Clone(owners), func(owner string) bool {
		return slices.ContainsFunc(claimable, func(group string) bool {
			return denies(group, acl.Describe, owner) && !denies(group, acl.Read, topic)
		})
	})
	blind := slices.DeleteFunc(append([]string{""}, claimable...), func(group string) bool {
		return slices.ContainsFunc(open, func(owner string) bool { return l.decide(group, acl.Describe, acl.Topic, owner).Allowed })
	})
	return func(op acl.Operation) string {
		for _, group := range blind {
			if l.decide(group, op, acl.Topic, topic).Allowed {
				return cmp.Or(group, l.client.Principal)
			}
		}
		return ""
	}
}
