package registry

import (
	"cmp"
	"encoding/json"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/access/gate"
	"chronik/actors/message"
	"chronik/actors/peerlink"
	"chronik/protocol/acl"
	"chronik/protocol/kafka"
	"chronik/protocol/must"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
)

// frame is a message between a manager and the shard. With neither a query nor a result, it announces the revision.
type frame struct {
	Token uint64 // of the manager's attempt
	// Revision is the shard's. In a query, it has only the epoch in which the query may run.
	Revision revision
	Query    *query
	Result   *result

	reply func(message.PeerRegistry, error) // set if the query is another node's
}

// revision grows whenever cached answers may have become wrong: with each leader, and each deletion.
type revision struct {
	Epoch  kafka.LeaderEpoch `json:"epoch"`
	Offset kafka.Offset      `json:"offset,omitempty"`
}

func (r revision) after(o revision) bool {
	return r.Epoch > o.Epoch || (r.Epoch == o.Epoch && r.Offset > o.Offset)
}

// Key is a registrycall.Key in the cache and in queries between nodes.
type Key struct {
	Context string      `json:"context,omitempty"`
	ID      int32       `json:"id,omitempty"`
	GUID    schema.GUID `json:"guid,omitzero"`
}

// query is the form in which a registrycall.Call, or a registrycall.Resolve if Key is set, is sent to the shard.
type query struct {
	Method   string `json:"method,omitempty"`
	Path     string `json:"path,omitempty"`
	Caller   caller `json:"caller,omitzero"`
	Internal bool   `json:"internal,omitempty"`
	Key      *Key   `json:"key,omitempty"`

	body []byte
}

// caller is a transmitted gate.Subject.
type caller struct {
	Principal string `json:"principal,omitempty"`
	Host      string `json:"host,omitempty"`
	Listener  string `json:"listener,omitempty"`
	ClientID  string `json:"clientId,omitempty"`
	Action    string `json:"action,omitempty"`
	Detail    string `json:"detail,omitempty"`
	// Claim has no effect below feature level 6.
	Claim acl.Claim `json:"claim,omitzero"`
}

func (q *query) request() schemaapi.Request {
	return schemaapi.Request{Method: q.Method, Path: q.Path, Body: q.body}
}

func (q *query) access(g *gate.Gate) access {
	if q.Internal {
		g = nil
	}
	return access{gate: g, caller: gate.Subject(q.Caller)}
}

func (q *query) user() string { return userOf(gate.Subject(q.Caller)) }

// client returns the key for fair queuing: the user or, for an anonymous caller, the host.
func (q *query) client() string { return cmp.Or(q.user(), q.Caller.Host) }

// size estimates the memory of a query that waits.
func (q *query) size() int64 {
	return int64(2<<10 + 2*len(q.Path) + len(q.Caller.ClientID) + 2*len(q.Caller.Claim.Groups) + len(q.body))
}

// result answers a query.
type result struct {
	Status int `json:"status"`
	// Retry is set if the query had no effect, and may succeed soon. InDoubt is set if it may have taken effect.
	Retry   bool `json:"retry,omitempty"`
	InDoubt bool `json:"inDoubt,omitempty"`
	// Changed and Detail are for the audit log.
	Changed bool   `json:"changed,omitempty"`
	Detail  string `json:"detail,omitempty"`
	// Outdated forbids caching: a deletion of the same round may have followed the query.
	Outdated bool `json:"outdated,omitempty"`
	// Readers, if set, allow caching the response for callers who may describe one of these subjects.
	Readers []string `json:"readers,omitempty"`

	body []byte
	// source, if set, is the schema whose JSON is the body. The leader's cache keeps it instead of a second copy.
	source *row
}

func (r *result) response() schemaapi.Response {
	return schemaapi.Response{Status: r.Status, Body: r.body}
}

func failure(err error) *result {
	r := apiError(err).Response()
	return &result{Status: r.Status, body: r.Body}
}

func retry(err error) *result {
	r := failure(err)
	r.Retry = true
	return r
}

func inDoubt() *result {
	r := failure(schemaapi.Errorf(schemaapi.ForwardingFailed,
		"the schema registry's leader changed during the request, which may have taken effect"))
	r.InDoubt = true
	return r
}

func (f *frame) encode() message.PeerRegistry {
	m := message.PeerRegistry{Revision: must.JSON(f.Revision)}
	if f.Query != nil {
		m.Query, m.Body = must.JSON(f.Query), f.Query.body
	} else if f.Result != nil {
		m.Result, m.Body = must.JSON(f.Result), f.Result.body
	}
	return m
}

func decodeFrame(m *message.PeerRegistry) (*frame, error) {
	f := &frame{}
	err := json.Unmarshal(m.Revision, &f.Revision)
	if m.Query != nil {
		f.Query = &query{body: m.Body}
		err = cmp.Or(err, json.Unmarshal(m.Query, f.Query))
	} else if m.Result != nil {
		f.Result = &result{body: m.Body}
		err = cmp.Or(err, json.Unmarshal(m.Result, f.Result))
	}
	return f, err
}

// serve passes the query of another node to handle. One that cannot be decoded counts as lost.
func serve(ctx actor.Context, r *peerlink.Request, handle func(*frame)) {
	r.Serve(ctx, peerlink.SchemaQuery.With(func(m message.PeerRegistry, reply func(message.PeerRegistry, error)) {
		if f, err := decodeFrame(&m); err == nil {
			f.reply = reply
			handle(f)
		}
	}))
}
