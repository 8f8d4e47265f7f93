package linksync

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/gate"
	"chronik/actors/kafkaclient"
	"chronik/actors/message"
	"chronik/protocol/kafka"
)

// Host is the actor that a Syncer lives in. It runs each callback once, in its Receive.
type Host interface {
	// Ask sends a message to a local actor. The reply is nil after a timeout.
	Ask(to *actor.PID, timeout time.Duration, build func(message.ReplyTo) any, done func(reply any))
	// CallNode runs Serve on a node of this cluster.
	CallNode(node kafka.NodeID, body json.RawMessage, done func(json.RawMessage, error))
	// Propose returns a metadata command's reply once this node has applied it.
	Propose(kind message.CommandKind, body any, done func(json.RawMessage, error))
}

// Options are what a Syncer works with. A link's new Revision needs a new Syncer.
type Options struct {
	Node   *actors.Node
	Client *kafkaclient.Client
	Link   *cluster.ClusterLink
	Host   Host
}

// Result is the outcome of a pass.
type Result struct {
	// Copied counts the groups, ACLs, subjects or users that follow the source.
	Copied int
	// Notes say what was left out on purpose.
	Notes []string
	// Err means that the pass is incomplete.
	Err error
}

// note adds a note about some items, if there are any.
func (r *Result) note(text string, items []string) {
	if len(items) > 0 {
		r.Notes = append(r.Notes, text+": "+sample(items))
	}
}

func sample(items []string) string {
	const most = 5
	items = slices.Compact(slices.Sorted(slices.Values(items)))
	text := fmt.Sprintf("%.2000s", strings.Join(items[:min(len(items), most)], ", "))
	if len(items) > most {
		text += fmt.Sprintf(" and %d more", len(items)-most)
	}
	return text
}

// Ends has the topics whose offsets are copied, with the committed end of each partition's mirror; -1 means unknown.
type Ends = map[string][]kafka.Offset

// Syncer copies for one link. Its methods may call done before they return.
type Syncer struct {
	scope                     *scope
	offsets                   *offsetSync
	schemas                   *schemaSync
	acls, users, groupConfigs serial
}

// New returns an idle Syncer.
func New(o Options) *Syncer {
	s := &scope{Options: o}
	return &Syncer{scope: s, offsets: &offsetSync{scope: s, groups: map[string]*groupState{}}, schemas: newSchemaSync(s),
		acls: serial{pass: aclSync{s}.pass}, users: serial{pass: (&userSync{scope: s}).pass},
		groupConfigs: serial{pass: groupConfigSync{s}.pass}}
}

// Close ends all work. Pending callbacks may never run.
func (s *Syncer) Close() {
	s.scope.closed = true
	s.schemas.close()
}

// Offsets copies the group offsets that have changed. It skips those that are unstable, and yields to Final.
func (s *Syncer) Offsets(ends Ends, done func(Result)) { s.offsets.periodic(ends, done) }

// ACLs copies ACLs and their removal.
func (s *Syncer) ACLs(done func(Result)) { s.acls.run(done) }

// GroupConfigs copies the configs of groups and their removal.
func (s *Syncer) GroupConfigs(done func(Result)) { s.groupConfigs.run(done) }

// Users copies users and quotas, if the source is Chronik.
func (s *Syncer) Users(done func(Result)) { s.users.run(done) }

// Schemas copies schemas, if the source has a registry.
func (s *Syncer) Schemas(done func(Result)) { s.schemas.run(nil, done) }

// RaiseSchemaIDs skips the ids that a lost source may have given out. It does not contact the source.
func (s *Syncer) RaiseSchemaIDs(done func(Result)) { s.schemas.raiseIDs(done) }

// Final copies everything once more before topics are promoted. It succeeds only if all their offsets and schemas are
// here as they were at some time after the call. A missing right for ACLs or users does not fail it.
func (s *Syncer) Final(ends Ends, done func(error)) { s.final(ends, ends, done) }

// Rehearse is Final without the group offsets.
func (s *Syncer) Rehearse(ends Ends, done func(error)) { s.final(ends, nil, done) }

func (s *Syncer) final(ends, offsets Ends, done func(error)) {
	all := newJoin(done)
	required := func(what string) func(Result) {
		finish := all.add()
		return func(r Result) {
			if r.Err != nil {
				r.Err = fmt.Errorf("cannot copy %s: %w", what, r.Err)
			}
			finish(r.Err)
		}
	}
	ifAllowed := func(finish func(Result)) func(Result) {
		return func(r Result) {
			if errors.Is(r.Err, kafkaclient.ErrDenied) {
				r.Err = nil
			}
			finish(r)
		}
	}
	s.offsets.final(offsets, required("group offsets"))
	s.schemas.run(ends, required("schemas"))
	s.ACLs(ifAllowed(required("ACLs")))
	s.Users(ifAllowed(required("users and quotas")))
	s.GroupConfigs(required("group configs"))
	all.wait()
}

var errInactive = errors.New("the link was changed or deleted")

// scope is what all kinds of passes share.
type scope struct {
	Options
	closed bool
}

func (s *scope) image() *cluster.Image { return s.Node.View.Image() }
func (s *scope) now() time.Duration    { return s.Node.Env.Clock.Monotonic() }
func (s *scope) subject() gate.Subject { return gate.Subject{Principal: "Link:" + s.Link.Name} }

// current returns the link as it is now, or nil if nothing more may be written for it.
func (s *scope) current() *cluster.ClusterLink {
	if l := s.image().Links[s.Link.Name]; l != nil && l.SourceID == s.Link.SourceID && !s.closed {
		return l
	}
	return nil
}

// active reports whether ACLs, users and schemas follow the source.
func (s *scope) active() bool {
	l := s.current()
	return l != nil && !l.Passive
}

// reversed reports whether this cluster has been the primary of the link's source.
func (s *scope) reversed() bool {
	if l := s.current(); l != nil && l.Diverged {
		return true
	}
	for _, t := range s.image().Topics {
		m, createdHere := t.Mirror, t.StorageID == kafka.TopicID{}
		if m != nil && m.Cluster == s.Link.SourceID && m.ReadOnly() && (createdHere || m.Generation > 1 || m.DivergedFrom != "") {
			return true
		}
	}
	return false
}
