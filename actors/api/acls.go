package api

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/acl"
	"chronik/protocol/kerror"
)

// Without an authorizer these handlers answer SECURITY_DISABLED like Apache Kafka, which clients can deal with.
// If the APIs were missing, MirrorMaker 2 would report an error again and again.
var noAuthorizer = failure{kerror.SecurityDisabled, nullable("No Authorizer is configured.")}

// maxAccessChanges is how many ACLs, filters or quota entities one request may have, as in Apache Kafka.
const maxAccessChanges = 10_000

// describeACLs answers DescribeAcls 1-3.
func describeACLs(c *Call) {
	req := c.Request.(*kmsg.DescribeACLsRequest)
	f := acl.Filter{Resource: acl.ResourceType(req.ResourceType), Pattern: acl.PatternType(req.ResourcePatternType),
		Name: req.ResourceName, Principal: req.Principal, Host: req.Host, Operation: acl.Operation(req.Operation),
		Permission: acl.Permission(req.PermissionType)}
	if !c.Config().Access.Authorize {
		c.Reply(failure{kerror.SecurityDisabled, nullable("No Authorizer is configured on the broker")}.whole(req))
		return
	}
	if err := f.Validate(); err != nil {
		c.Reply(failure{kerror.InvalidRequest, nullable(err.Error())}.whole(req))
		return
	}
	resp := kmsg.NewPtrDescribeACLsResponse()
	resp.ErrorMessage = new(string)
	selected, _ := c.Image().Rules().ACLs.Select(&f)
	for i, a := range selected {
		if i == 0 || a.Name != selected[i-1].Name || a.Pattern != selected[i-1].Pattern ||
			a.Resource != selected[i-1].Resource {
			resp.Resources = append(resp.Resources, kmsg.DescribeACLsResponseResource{ResourceName: a.Name,
				ResourceType: kmsg.ACLResourceType(a.Resource), ResourcePatternType: kmsg.ACLResourcePatternType(a.Pattern)})
		}
		r := &resp.Resources[len(resp.Resources)-1]
		r.ACLs = append(r.ACLs, kmsg.DescribeACLsResponseResourceACL{Principal: a.Principal, Host: a.Host,
			Operation: kmsg.ACLOperation(a.Operation), PermissionType: kmsg.ACLPermissionType(a.Permission)})
	}
	c.Reply(resp)
}

// createACLs answers CreateAcls 1-3.
func createACLs(c *Call) {
	req := c.Request.(*kmsg.CreateACLsRequest)
	if !c.Config().Access.Authorize {
		c.Reply(noAuthorizer.each(req))
		return
	}
	var want message.AlterACLs
	problems := make([]error, len(req.Creations))
	for i, x := range req.Creations {
		a := acl.ACL{Resource: acl.ResourceType(x.ResourceType), Pattern: acl.PatternType(x.ResourcePatternType),
			Name: x.ResourceName, Principal: x.Principal, Host: x.Host, Operation: acl.Operation(x.Operation),
			Permission: acl.Permission(x.PermissionType)}
		if problems[i] = a.Validate(); problems[i] == nil {
			want.Create = append(want.Create, a)
		}
	}
	c.alterAccess(message.CmdAlterACLs, want, problems, false, func(results []message.AccessResult) {
		resp := kmsg.NewPtrCreateACLsResponse()
		for _, r := range results {
			resp.Results = append(resp.Results,
				kmsg.CreateACLsResponseResult{ErrorCode: int16(r.Code), ErrorMessage: &r.Message})
		}
		c.Reply(resp)
	})
}

// deleteACLs answers DeleteAcls 1-3.
func deleteACLs(c *Call) {
	req := c.Request.(*kmsg.DeleteACLsRequest)
	if !c.Config().Access.Authorize {
		c.Reply(noAuthorizer.each(req))
		return
	}
	var want message.AlterACLs
	problems := make([]error, len(req.Filters))
	for i, x := range req.Filters {
		f := acl.Filter{Resource: acl.ResourceType(x.ResourceType), Pattern: acl.PatternType(x.ResourcePatternType),
			Name: x.ResourceName, Principal: x.Principal, Host: x.Host, Operation: acl.Operation(x.Operation),
			Permission: acl.Permission(x.PermissionType)}
		if problems[i] = f.Validate(); problems[i] == nil {
			want.Delete = append(want.Delete, f)
		}
	}
	c.alterAccess(message.CmdAlterACLs, want, problems, false, func(results []message.AccessResult) {
		resp := kmsg.NewPtrDeleteACLsResponse()
		for _, r := range results {
			x := kmsg.DeleteACLsResponseResult{ErrorCode: int16(r.Code), ErrorMessage: nullable(r.Message)}
			for _, a := range r.Deleted {
				x.MatchingACLs = append(x.MatchingACLs, kmsg.DeleteACLsResponseResultMatchingACL{
					ResourceType: kmsg.ACLResourceType(a.Resource), ResourceName: a.Name,
					ResourcePatternType: kmsg.ACLResourcePatternType(a.Pattern), Principal: a.Principal, Host: a.Host,
					Operation: kmsg.ACLOperation(a.Operation), PermissionType: kmsg.ACLPermissionType(a.Permission)})
			}
			resp.Results = append(resp.Results, x)
		}
		c.Reply(resp)
	})
}

// alterAccess sends a command about ACLs or quotas. problems has an entry for each item of the request; the
// command holds the items for which it is nil. then gets a result for each item.
func (c *Call) alterAccess(kind message.CommandKind, body any, problems []error, validateOnly bool,
	then func([]message.AccessResult),
) {
	var got message.AccessResults
	done := func(code kerror.Code, text string) {
		results, rest := make([]message.AccessResult, len(problems)), got.Results
		for i, err := range problems {
			switch {
			case err != nil:
				results[i] = message.AccessResult{Code: kerror.InvalidRequest, Message: err.Error()}
			case code != kerror.None:
				results[i] = message.AccessResult{Code: code, Message: text}
			default:
				results[i], rest = rest[0], rest[1:]
			}
		}
		then(results)
	}
	if len(problems) > maxAccessChanges {
		done(kerror.PolicyViolation, fmt.Sprintf("a request may have at most %d changes; split it", maxAccessChanges))
		return
	}
	c.accessCommand(kind, body, validateOnly, &got, done)
}

// accessCommand is command for the commands of feature level 2 about ACLs, quotas and tokens.
func (c *Call) accessCommand(kind message.CommandKind, body any, validateOnly bool, got any,
	then func(kerror.Code, string),
) {
	if err := requireAccessLevel(c.Image()); err != nil {
		then(kerror.UnsupportedVersion, err.Error())
		return
	}
	c.command(kind, body, validateOnly, commandPatience, got, then)
}

func requireAccessLevel(im *cluster.Image) error {
	if len(im.Nodes) == 0 { // the node does not know its cluster yet
		return nil
	}
	return im.Require(cluster.Level2, "changing ACLs, quotas or tokens")
}
