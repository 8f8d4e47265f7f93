package table

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"

	"chronik/actors/registry"
	"chronik/protocol/acl"
	"chronik/protocol/config"
	"chronik/protocol/iceberg/datafile"
	"chronik/protocol/schemaapi"
)

// authorize decides whether the table may show a schema. e may be nil.
func (w *write) authorize(e *registry.Entry, done func(allowed bool, err error)) {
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
	acls, topic := w.image().Rules().ACLs, w.topic.Name
	for _, c := range acls.Clients(append([]string{topic}, owners...)) {
		allowed := func(op acl.Operation, resource acl.ResourceType, name string) bool {
			r := acl.Request{Principal: c.Principal, Host: c.Host, Operation: op, Resource: resource, Name: name}
			return broker.Access.Policy.Decide(acls, r).Allowed
		}
		may := func(op acl.Operation) bool { return allowed(op, acl.Topic, topic) }
		switch {
		case !strict && allowed(acl.Alter, acl.Cluster, acl.ClusterName):
			// Administrators can grant themselves any right, and their rights say nothing about the topic's producers.
		case slices.ContainsFunc(owners, func(owner string) bool { return allowed(acl.Describe, acl.Topic, owner) }):
			// Otherwise one user with rights on all topics, such as Kafka Connect, would open all their schemas.
			vouches := shared || !allowed(acl.Describe, acl.Topic, acl.Wildcard)
			if !strict && vouches && may(acl.Write) {
				return ""
			}
		case may(acl.Read) && (strict || may(acl.Write) || may(acl.AlterConfigs)):
			denied = cmp.Or(denied, c.Principal)
		}
	}
	return denied
}
