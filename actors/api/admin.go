package api

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/access/audit"
	"chronik/actors/access/gate"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
)

// respond sends the response to an admin call, and must be called exactly once. With an error, the response may be nil. The
// error's message is written to the audit log, so it must not quote a secret.
type respond[Resp any] func(*Resp, *extension.Error)

// adminHandler serves a decoded and authorized request. Since bind audits the call, a handler changes the metadata with
// Call.propose, which writes no audit event of its own.
type adminHandler[Req, Resp any] func(*Call, *Req, respond[Resp])

// adminRow is an admin call with its handler.
type adminRow struct {
	name, event string
	via         *extension.Carrier
	limit       int
	needs       []gate.Permission
	// serve handles the call. The Row is that of the Kafka API whose request carries the call.
	serve func(*Call, extension.Envelope, *Row)
}

// serveAdmin answers a request that carries an admin call, and reports whether it was one.
func serveAdmin(c *Call, carrier *Row) bool {
	e, err := extension.Open(c.Request)
	if e.Via == nil {
		return false
	}
	for _, row := range adminRows {
		if err == nil && row.name == e.Name && row.via.Tag == e.Via.Tag {
			row.serve(c, e, carrier)
			return true
		}
	}
	refuseUnknown(c, e, cmp.Or(err, extension.Unsupported(e.Name)))
	return true
}

// refuseUnknown rejects a request that names no known admin call. On a carrier other than extension.Shared, all calls have
// the same first permission, and a client that lacks it gets an authorization error whatever it sends.
func refuseUnknown(c *Call, e extension.Envelope, err *extension.Error) {
	if e.Via != extension.Shared && c.Client.gate.Enforced() {
		row := adminRows[slices.IndexFunc(adminRows, func(r *adminRow) bool { return r.via == e.Via })]
		if !c.beginGrant(c.subject(), row.needs) {
			return
		}
		err = cmp.Or(require(&c.grant, "this request", row.needs[0], acl.ClusterName), err)
	}
	c.Reply(e.Reply(nil, err))
}

// bind returns the row that enforces a call's permissions, size limit and audit event around its handler.
func bind[Req, Resp any](call *extension.Call[Req, Resp], handle adminHandler[Req, Resp]) *adminRow {
	row := &adminRow{name: call.Name, event: call.Event, via: call.Via, limit: call.Limit}
	if call.OnCluster != 0 {
		row.needs = append(row.needs, gate.On(acl.Cluster, call.OnCluster))
	}
	for _, n := range call.Needs {
		if n.Name == nil && !call.Via.Piggyback {
			panic("BUG: a permission of " + call.Name + " names no resource")
		}
		row.needs = append(row.needs, gate.On(n.Resource, n.Operation))
	}
	declared := append([]gate.Permission{createInCluster}, row.needs...) // for Grant.MayCreateTopic
	row.serve = func(c *Call, e extension.Envelope, carrier *Row) {
		s := c.subject()
		s.Detail = "call=" + call.Name
		if call.Via == extension.Shared {
			s.Action = call.Name
		}
		if len(row.needs) > 0 && c.Client.gate.Enforced() && !c.beginGrant(s, declared) {
			return
		}
		req, err := admit(call, e, &c.grant)
		if err != nil {
			c.Reply(e.Reply(nil, err))
			return
		}
		record := auditAdmin(c, call, req)
		handle(c, req, func(resp *Resp, err *extension.Error) {
			body, unencodable := encodeAdmin(resp)
			record(err)
			if err != nil || !call.Via.Piggyback {
				c.Reply(e.Reply(body, cmp.Or(err, unencodable)))
				return
			}
			if body != nil {
				amend(c, func(resp kmsg.Response) { e.Attach(resp, body) })
			}
			carrier.serveAPI(c)
		})
	}
	return row
}

// admit authorizes and decodes a call.
func admit[Req, Resp any](call *extension.Call[Req, Resp], e extension.Envelope, grant *gate.Grant,
) (*Req, *extension.Error) {
	if call.OnCluster != 0 {
		if err := require(grant, call.Name, gate.On(acl.Cluster, call.OnCluster), acl.ClusterName); err != nil {
			return nil, err
		}
	}
	req, err := call.Decode(e)
	for _, n := range call.Needs {
		if err == nil && n.Name != nil {
			err = require(grant, call.Name, gate.On(n.Resource, n.Operation), n.Name(req))
		}
	}
	return req, err
}

var denialCodes = map[acl.ResourceType]kerror.Code{acl.Topic: kerror.TopicAuthorizationFailed,
	acl.Group: kerror.GroupAuthorizationFailed, acl.TransactionalID: kerror.TransactionalIDAuthorizationFailed}

// require returns an authorization error unless the grant allows p on the named resource.
func require(grant *gate.Grant, call string, p gate.Permission, name string) *extension.Error {
	if !grant.Enforced() {
		return nil
	}
	var allowed bool
	if p == createTopic {
		allowed = grant.MayCreateTopic(name)
	} else {
		allowed = grant.Need(p, name)
	}
	if allowed {
		return nil
	}
	return extension.Errorf(cmp.Or(denialCodes[p.Resource], kerror.ClusterAuthorizationFailed),
		"%s needs %v %.255q", call, p, name)
}

// auditAdmin returns a function that writes the call's audit event with its outcome. If the connection closes before that
// function is called, the event is written with an unknown outcome.
func auditAdmin[Req, Resp any](c *Call, call *extension.Call[Req, Resp], req *Req) func(*extension.Error) {
	if call.Event == "" {
		return func(*extension.Error) {}
	}
	t := extension.Target{Resource: acl.Cluster, Name: acl.ClusterName}
	if call.Target != nil {
		t = call.Target(req)
	}
	c.Client.unaudited = func(outcome, reason string) {
		if t.Detail != "" && reason != "" {
			reason = "; " + reason
		}
		c.recorder().Change(call.Event, t.Resource, t.Name, t.Detail+reason, outcome)
	}
	return func(err *extension.Error) {
		if err != nil {
			c.Client.finishAudit(gate.Outcome(err.Code), err.Message)
		} else {
			c.Client.finishAudit(audit.OK, "")
		}
	}
}

// encodeAdmin encodes a response as JSON. This can fail for an out-of-range time, such as one from a certificate.
func encodeAdmin[Resp any](resp *Resp) ([]byte, *extension.Error) {
	if resp == nil {
		return nil, nil
	}
	body, err := json.Marshal(resp)
	if err != nil {
		return nil, extension.Errorf(kerror.UnknownServerError, "cannot encode the response: %v", err)
	}
	return body, nil
}
