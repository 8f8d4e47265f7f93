package link

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link/checklist"
	"chronik/actors/link/linksync"
	"chronik/actors/message"
	"chronik/protocol/kafka"
)

// syncs schedules the passes of package linksync, and keeps their results.
type syncs struct {
	r      *runner
	syncer *linksync.Syncer
	// passes[0] copies the group offsets.
	passes []*pass
}

type pass struct {
	job
	interval time.Duration
	began    time.Duration
	copy     func(func(linksync.Result))
	info     admincall.LinkSyncInfo
	items    checklist.List
	err      error
	// listsOnly marks a pass that copies nothing.
	listsOnly bool
}

const (
	schemasPass = "schemas"
	// overduePass is how long a pass of the schemas may run before tables stop waiting for the next one.
	overduePass = 10 * time.Second
)

var errNotCopiedYet = errors.New("the first copy has not ended")

func newSyncs(r *runner) *syncs {
	open := &host{node: r.node, box: r.box.Scope()} // a closed Syncer still needs its replies
	s := &syncs{r: r, syncer: linksync.New(linksync.Options{Node: r.node, Client: r.client, Link: r.link,
		Box: open.box, CallNode: open.callSync})}
	add := func(kind string, interval time.Duration, run func(func(linksync.Result))) {
		s.passes = append(s.passes, &pass{interval: interval, copy: run,
			info: admincall.LinkSyncInfo{Kind: kind, Last: kafka.NoTimestamp}, err: errNotCopiedYet})
	}
	add(admincall.SyncOffsets, 2*time.Second, func(done func(linksync.Result)) {
		live := r.linked.copying().where(func(m *cluster.Mirror) bool { return !m.SourceDeleted() })
		s.syncer.Offsets(r.progress.reports.ends(live), done)
	})
	add("ACLs", 10*time.Second, s.syncer.ACLs)
	add("group configs", 10*time.Second, s.syncer.GroupConfigs)
	if r.link.Chronik || r.link.Registry != nil {
		add(schemasPass, 5*time.Second, s.syncer.Schemas)
	}
	if r.link.Chronik {
		add("users and quotas", 10*time.Second, s.syncer.Users)
	} else {
		s.passes = append(s.passes, &pass{interval: time.Minute, copy: s.syncer.Users, listsOnly: true})
	}
	return s
}

func (s *syncs) close() { s.syncer.Close() }

// due returns the passes that apply. A passive link may still have mirrors.
func (s *syncs) due() []*pass {
	switch {
	case !s.r.link.Passive:
		return s.passes
	case len(s.r.linked.copying()) > 0:
		return s.passes[:1]
	}
	return nil
}

func (s *syncs) tick() {
	for _, p := range s.due() {
		p.every(s.r.host, s.r.interval(p.interval), func(done func()) { s.run(p, func(error) { done() }) })
	}
}

func (s *syncs) run(p *pass, done func(error)) {
	p.began = s.r.now()
	p.copy(func(result linksync.Result) {
		p.info.Count, p.info.Problem = result.Copied, textOf(cmp.Or(result.Err, result.Refusal))
		p.info.Notes = nil
		if result.Note != "" && len(result.Items) == 0 {
			p.info.Notes = []string{result.Note}
		}
		if p.info.Problem == "" {
			p.info.Last = s.r.timestamp()
		}
		changed := textOf(p.err) != textOf(result.Err) || !reflect.DeepEqual(p.items, result.Items)
		p.err = result.Err
		if p.err == nil || len(result.Items) > 0 { // a failed pass keeps the last known items
			p.items = result.Items
		}
		if changed {
			s.r.version++
		}
		s.unlessClosed(done)(result.Err)
	})
}

func (s *syncs) unlessClosed(done func(error)) func(error) {
	return func(err error) {
		if !s.r.box.Closed() {
			done(err)
		}
	}
}

func (s *syncs) final(ends linksync.Ends, done func(checklist.List, error)) {
	s.syncer.Final(ends, func(items checklist.List, err error) {
		s.unlessClosed(func(err error) { done(items, err) })(err)
	})
}

// rehearse runs the sync passes before writes are paused, to find problems that would fail the final ones. If running is set,
// applications are still active at the source, so offsets in open transactions are tolerated.
func (s *syncs) rehearse(ends linksync.Ends, running bool, done func(checklist.List, error)) {
	if !running {
		s.final(ends, done)
		return
	}
	var items checklist.List
	offsets := s.passes[0]
	sequence(func(err error) { done(slices.Concat(offsets.items, items), err) },
		func(next func(error)) { s.run(offsets, next) },
		func(next func(error)) {
			s.syncer.Rehearse(func(found checklist.List, err error) {
				items = found
				s.unlessClosed(next)(err)
			})
		})
}

// starting reports whether a pass has yet to end for the first time.
func (s *syncs) starting() bool {
	return slices.ContainsFunc(s.due(), func(p *pass) bool { return errors.Is(p.err, errNotCopiedYet) })
}

// checklist returns the items of the latest passes.
func (s *syncs) checklist() (items checklist.List) {
	for _, p := range s.due() {
		items = append(items, p.items...)
		err := p.err
		if s.r.link.Paused && errors.Is(err, errNotCopiedYet) { // a pause discards the results of earlier passes
			err = errors.New("the link is paused")
		}
		if err != nil {
			items.Add(checklist.Copy.Of(strings.ReplaceAll(p.info.Kind, " ", "-"), "%s: %v", p.info.Kind, err))
		}
	}
	return items
}

func (s *syncs) raiseSchemaIDs(done func(error)) {
	s.syncer.RaiseSchemaIDs(func(result linksync.Result) {
		if result.Err != nil {
			result.Err = fmt.Errorf("cannot skip the source's schema ids: %w", result.Err)
		}
		s.unlessClosed(done)(result.Err)
	})
}

func (s *syncs) status() (all []admincall.LinkSyncInfo) {
	const maxNotes = 20
	for _, p := range s.due() {
		if p.listsOnly {
			continue
		}
		info := p.info
		for _, item := range p.items[:min(len(p.items), maxNotes)] {
			info.Notes = append(info.Notes, item.Text())
		}
		all = append(all, info)
	}
	return all
}

func (h *host) callSync(node kafka.NodeID, body json.RawMessage, done func(json.RawMessage, error)) {
	h.call(node, 2*commandTimeout, syncCall, body, done)
}

func (h *host) serveSync(body json.RawMessage, reply func(json.RawMessage, error)) {
	linksync.Serve(h.box, h.node, body, reply)
}

// copySchemas replies once the source's current schemas have been copied, or at once if the link copies none. Tables wait for
// this call.
func (s *service) copySchemas(name *string, reply func(message.CopiedSchemas, error)) {
	switch r := s.runners[*name]; {
	case r == nil || r.link == nil || (!r.link.Chronik && r.link.Registry == nil):
		reply(message.CopiedSchemas{}, nil)
	case r.link.Paused:
		reply(message.CopiedSchemas{}, errPaused)
	default:
		r.syncs.copySchemas(reply)
	}
}

// copySchemas runs a schema pass. It fails at once while the periodic pass fails or hangs, since a waiting table blocks its
// node's other tables.
func (s *syncs) copySchemas(done func(message.CopiedSchemas, error)) {
	for _, p := range s.due() {
		switch {
		case p.info.Kind != schemasPass:
		case p.err != nil && !errors.Is(p.err, errNotCopiedYet):
			done(message.CopiedSchemas{}, p.err)
			return
		case p.running && s.r.now()-p.began > overduePass:
			done(message.CopiedSchemas{}, fmt.Errorf("the current copy has taken more than %v", overduePass))
			return
		}
	}
	s.syncer.Schemas(func(result linksync.Result) { done(message.CopiedSchemas{Refused: result.RefusedSubjects}, result.Err) })
}
