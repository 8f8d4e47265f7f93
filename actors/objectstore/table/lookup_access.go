package table

import (
	"fmt"
	"net/url"
	"slices"

	"chronik/actors/registry"
	"chronik/protocol/acl"
	"chronik/protocol/config"
	"chronik/protocol/schemaapi"
)

// authorize decides whether the table may show a schema. e may be nil.
func (w *write) authorize(e *registry.Entry, done func(allowed bool, err error)) {
	if e == nil || w.deniedReader(e.Subjects) == "" {
		done(true, nil)
		return
	}
	// The registry also lets a deleted version's subject count.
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

// deniedReader returns a principal who may read the table but no schema of these subjects, or "". A record does not say
// who wrote it, so each reader who could have chosen the schema counts: by a record's id, or by the topic's context.
func (w *write) deniedReader(subjects []string) string {
	broker := w.node.Config()
	cfg, _ := config.EffectiveTopic(w.topic.Configs, broker)                   // valid despite an error
	if !broker.Access.Authorize || slices.Contains(subjects, w.subject(cfg)) { // setting a subject needs the right to read it
		return ""
	}
	var owners []string
	for _, subject := range subjects {
		owners = append(owners, schemaapi.TopicOf(subject))
	}
	acls, topic := w.image().Rules().ACLs, w.topic.Name
	for _, c := range acls.Clients(append([]string{topic}, owners...)) {
		may := func(op acl.Operation, name string) bool {
			r := acl.Request{Principal: c.Principal, Host: c.Host, Operation: op, Resource: acl.Topic, Name: name}
			return broker.Access.Policy.Decide(acls, r).Allowed
		}
		counts := may(acl.Read, topic) && (broker.StrictTableACLs || may(acl.Write, topic) || may(acl.AlterConfigs, topic))
		if counts && !slices.ContainsFunc(owners, func(owner string) bool { return may(acl.Describe, owner) }) {
			return c.Principal
		}
	}
	return ""
}
