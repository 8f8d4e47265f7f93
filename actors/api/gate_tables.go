package api

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/access/gate"
	"chronik/protocol/config"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
	"chronik/protocol/schemaapi"
)

// subjectDenied is the error for a topic config that names a schema subject which the client may not read. The columns of
// the topic's table would reveal the schema.
var subjectDenied = failure{kerror.TopicAuthorizationFailed, new(config.TableSubject + " needs Describe on the subject's topic")}

// subjectOwner returns the topic whose ACLs apply to the subject that a config names, or "".
func subjectOwner(name string, value *string) string {
	if name != config.TableSubject || value == nil {
		return ""
	}
	return schemaapi.TopicOf(config.TableOf(map[string]string{name: *value}).Values.Subject)
}

func (c *Call) deniesSubject(name string, value *string) bool {
	owner := subjectOwner(name, value)
	return owner != "" && !c.grant.Need(describeTopic, owner)
}

// withSubjects adds a guard for schema subjects to the rule of an API that sets topic configs.
func withSubjects[R kmsg.Request](r *rule, guard func(*Call, R) bool) *rule {
	return newRule(func(c *Call, req R) bool { return r.guard(c) && guard(c, req) },
		r.note+"; Describe for the subject in "+config.TableSubject, append(slices.Clone(r.needs), describeTopic)...)
}

func guardCreatedSubjects(c *Call, req *kmsg.CreateTopicsRequest) bool {
	denied := func(x kmsg.CreateTopicsRequestTopicConfig) bool { return c.deniesSubject(x.Name, x.Value) }
	return strip(c, &req.Topics, subjectDenied,
		func(t *kmsg.CreateTopicsRequestTopic) bool { return !slices.ContainsFunc(t.Configs, denied) })
}

// guardAlteredSubjects authorizes the subjects in an AlterConfigs request. An unchanged subject is allowed, since the
// request has to repeat all configs.
func guardAlteredSubjects(c *Call, req *kmsg.AlterConfigsRequest) bool {
	return strip(c, &req.Resources, subjectDenied, func(r *kmsg.AlterConfigsRequestResource) bool {
		topic := c.Image().Topics[r.ResourceName]
		return !slices.ContainsFunc(r.Configs, func(x kmsg.AlterConfigsRequestResourceConfig) bool {
			unchanged := topic != nil && x.Value != nil && topic.Configs[x.Name] == *x.Value
			return !unchanged && c.deniesSubject(x.Name, x.Value)
		})
	})
}

func guardIncrementalSubjects(c *Call, req *kmsg.IncrementalAlterConfigsRequest) bool {
	denied := func(x kmsg.IncrementalAlterConfigsRequestResourceConfig) bool {
		return c.deniesSubject(x.Name, x.Value)
	}
	return strip(c, &req.Resources, subjectDenied,
		func(r *kmsg.IncrementalAlterConfigsRequestResource) bool {
			return !slices.ContainsFunc(r.Configs, denied)
		})
}

// topologySubjectOwners returns each subjectOwner in the configs of a streams group's internal topics.
func topologySubjectOwners(t *kmsg.StreamsGroupHeartbeatRequestTopology) (owners []string) {
	if t == nil {
		return nil
	}
	for _, s := range t.Subtopologies {
		for _, topic := range slices.Concat(s.RepartitionSourceTopics, s.StateChangelogTopics) {
			for _, c := range topic.Configs {
				if owner := subjectOwner(c.Key, &c.Value); owner != "" {
					owners = append(owners, owner)
				}
			}
		}
	}
	return owners
}

// authorizeSubject authorizes the subject that an admin call sets for a topic's table. An empty subject is always allowed.
func authorizeSubject(c *Call, call, subject string) *extension.Error {
	owner := subjectOwner(config.TableSubject, &subject)
	if owner == "" {
		return nil
	}
	caller := c.subject()
	caller.Action, caller.Detail = call, "call="+call
	switch err := c.Client.gate.Authorize(caller, describeTopic, owner); {
	case errors.Is(err, gate.ErrDenied):
		return extension.ErrorFor(subjectDenied.code, *subjectDenied.text)
	case err != nil:
		return extension.Errorf(kerror.RequestTimedOut, "%v", err)
	}
	return nil
}
