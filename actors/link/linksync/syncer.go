package linksync

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"chronik/actors"
	"chronik/actors/access/gate"
	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/link/checklist"
	"chronik/actors/link/kafkaclient"
	"chronik/protocol/kafka"
)

// commandTimeout bounds a metadata command.
const commandTimeout = 8 * time.Second

// Options configure a Syncer. Each Revision of a link needs a new Syncer.
type Options struct {
	Node   *actors.Node
	Client *kafkaclient.Client
	Link   *cluster.ClusterLink
	// Box belongs to the Syncer's host actor. It must stay open after Close.
	Box *ask.Box
	// CallNode runs Serve on a node of this cluster.
	CallNode func(node kafka.NodeID, body json.RawMessage, done func(json.RawMessage, error))
}

// Result is the outcome of a pass.
type Result struct {
	// Copied counts the groups, ACLs, subjects or users that follow the source.
	Copied int
	// Items say what was left out, or differs.
	Items checklist.List
	// Note says why there is nothing to copy.
	Note string
	// Refusal is a persistent reason why the pass is incomplete, such as denied access. It is also reported in Items, where it
	// may block a promotion.
	Refusal error
	// Err is any other failure of the pass.
	Err error
	// RefusedSubjects have versions that could not be imported.
	RefusedSubjects []string

	access *accessChange // the changes that an ACL pass attempted; nil if it made no plan
}

// refused is the result of a pass that may not read the source.
func refused(k checklist.Kind, err error) Result {
	return Result{Items: checklist.List{k.Because(err)}, Refusal: err}
}

// Ends maps each topic whose group offsets are copied to its mirror's high watermarks, by partition; -1 means unknown.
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

// PrepareMirrors copies the ACLs of topics that are about to get mirrors. Until the next call, every pass keeps those ACLs in
// sync. topics must be sorted. held lists the topics that must wait because a failed copy would leave them exposed. If the
// source does not reveal its ACLs, no topic is held.
func (s *Syncer) PrepareMirrors(topics []string, done func(held []string, cause error)) {
	s.scope.upcoming = topics
	if len(topics) == 0 || !s.scope.Node.Config().Access.Authorize {
		done(nil, nil)
		return
	}
	s.ACLs(func(r Result) {
		switch {
		case r.Err == nil || unsupported(r.Err) || errors.Is(r.Err, kafkaclient.ErrUnsupported):
			done(nil, nil)
		case r.access == nil || !s.scope.active():
			done(topics, r.Err)
		default:
			protected := func(topic string) bool { return !r.access.exposes(s.scope.image(), topic) }
			done(slices.DeleteFunc(slices.Clone(topics), protected), r.Err)
		}
	})
}

// GroupConfigs copies the configs of groups and their removal.
func (s *Syncer) GroupConfigs(done func(Result)) { s.groupConfigs.run(done) }

// Users copies users and quotas from Chronik, and lists those of Kafka that are missing here.
func (s *Syncer) Users(done func(Result)) { s.users.run(done) }

// Schemas copies schemas, if the source has a registry.
func (s *Syncer) Schemas(done func(Result)) { s.schemas.run(done) }

// RaiseSchemaIDs skips the ids that a lost source may have given out. It does not contact the source.
func (s *Syncer) RaiseSchemaIDs(done func(Result)) { s.schemas.raiseIDs(done) }

// Final copies everything once more before topics are promoted. If it succeeds, their offsets and schemas and all
// ACLs and users are here as they were at some time after the call, except for what the items name.
func (s *Syncer) Final(ends Ends, done func(checklist.List, error)) {
	passes := append(s.nonOffsetPasses(), namedPass{"group offsets", func(done func(Result)) { s.offsets.final(ends, done) }})
	runAll(passes, done)
}

// Rehearse is Final without the group offsets.
func (s *Syncer) Rehearse(done func(checklist.List, error)) { runAll(s.nonOffsetPasses(), done) }

// Preview returns the items that a new link would have, apart from those of single groups and subjects. It changes nothing.
func Preview(o Options, done func(checklist.List, error)) {
	s := New(o)
	s.scope.dryRun = true
	runAll([]namedPass{{"groups", s.offsets.preview}, {"ACLs", s.ACLs}, {"users and quotas", s.Users},
		{"group configs", s.GroupConfigs}}, done)
}

type namedPass struct {
	what string
	run  func(done func(Result))
}

// nonOffsetPasses returns the final passes other than group offsets. Kafka's users are never copied, so paused writes do not
// wait for that pass.
func (s *Syncer) nonOffsetPasses() []namedPass {
	passes := []namedPass{{"schemas", s.schemas.final}, {"ACLs", s.ACLs}, {"group configs", s.GroupConfigs}}
	if s.scope.Link.Chronik {
		passes = append(passes, namedPass{"users and quotas", s.Users})
	}
	return passes
}

func runAll(passes []namedPass, done func(checklist.List, error)) {
	var items checklist.List
	all := newJoin(func(err error) { done(items, err) })
	for _, p := range passes {
		finish := all.add()
		p.run(func(r Result) {
			items = append(items, r.Items...)
			if r.Err != nil {
				r.Err = fmt.Errorf("cannot copy %s: %w", p.what, r.Err)
			}
			finish(r.Err)
		})
	}
	all.wait()
}

var errInactive = errors.New("the link was changed or deleted")

// scope is what all kinds of passes share.
type scope struct {
	Options
	closed   bool
	dryRun   bool     // the link does not exist
	upcoming []string // see Syncer.PrepareMirrors
}

func (s *scope) image() *cluster.Image { return s.Node.View.Image() }
func (s *scope) now() time.Duration    { return s.Node.Env.Clock.Monotonic() }
func (s *scope) subject() gate.Subject { return gate.Subject{Principal: "Link:" + s.Link.Name} }

// current returns the link as it is now, or nil if nothing more may be written for it.
func (s *scope) current() *cluster.ClusterLink {
	if s.dryRun {
		return s.Link
	}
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
	if !s.Link.Chronik {
		return false
	}
	if l := s.current(); l != nil && l.Diverged {
		return true
	}
	for _, t := range s.image().Topics {
		m, createdHere := t.Mirror, t.StorageID == kafka.TopicID{}
		if m == nil || m.Cluster != s.Link.SourceID || !m.ReadOnly() {
			continue
		}
		if createdHere || m.Generation > 1 || m.DivergedFrom != "" {
			return true
		}
	}
	return false
}
