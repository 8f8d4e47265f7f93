package linksync

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"chronik/actors/access/audit"
	"chronik/actors/access/gate"
	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kerror"
)

const changesPerCommand = 1000

// maxForgotten bounds AlterLink.Forget. Later passes send the rest.
const maxForgotten = 10_000

// plan is what a pass changes in the metadata.
type plan struct {
	Result
	kind      cluster.ItemKind
	owned     []uint64 // ClusterLink.Copied
	uncertain bool     // ClusterLink.Uncertain
	kept      map[uint64]bool
	claims    []uint64
	commands  []command

	history   history
	forgotten []uint64 // for AlterLink.Forget, sorted
	mirrors   []string // the topics that opensMirror checks
	open      bool     // a user may have access without a grant
}

type command struct {
	kind    message.CommandKind
	body    any
	changes int  // number of results expected in the reply
	widens  bool // may widen access, so it is skipped after a refusal, which may have left a user outside a Deny
}

func newPlan(kind cluster.ItemKind, owned []uint64) *plan {
	return &plan{kind: kind, owned: owned, kept: map[uint64]bool{}}
}

func (p *plan) entry(fingerprint uint64) uint64 { return p.kind.Entry(fingerprint) }

func (p *plan) owns(fingerprint uint64) bool { return Copied(p.owned).has(p.entry(fingerprint)) }

// own claims an item for the link, or keeps the claim. Items of the plan's kind that are not passed to own are released.
func (p *plan) own(fingerprint uint64) {
	p.kept[p.entry(fingerprint)] = true
	if !p.owns(fingerprint) {
		p.claims = append(p.claims, p.entry(fingerprint))
	}
}

// ownsAny reports whether the link has copied an item of the plan's kind.
func (p *plan) ownsAny() bool {
	return slices.ContainsFunc(p.owned, func(id uint64) bool { return cluster.KindOf(id) == p.kind })
}

func (p *plan) releases() []uint64 {
	return slices.DeleteFunc(slices.Clone(p.owned), func(id uint64) bool { return cluster.KindOf(id) != p.kind || p.kept[id] })
}

func addCommands[T, Body any](p *plan, kind message.CommandKind, changes []T, body func([]T) Body) {
	for chunk := range slices.Chunk(changes, changesPerCommand) {
		p.commands = append(p.commands, command{kind: kind, body: body(chunk), changes: len(chunk)})
	}
}

// withClaims returns the plan's commands, preceded by its claims and followed by its releases. In this order, a crash never
// leaves a copied item that the link does not own.
func (p *plan) withClaims(l *cluster.ClusterLink) []command {
	alter := func(claim, release, forget []uint64) []command {
		if len(claim)+len(release)+len(forget) == 0 {
			return nil
		}
		return []command{{kind: message.CmdAlterLink,
			body: message.AlterLink{Name: l.Name, SourceID: l.SourceID, Claim: claim, Release: release, Forget: forget}}}
	}
	forgotten := p.forgotten[:min(len(p.forgotten), maxForgotten)]
	return slices.Concat(alter(p.claims, nil, forgotten), p.commands, alter(nil, p.releases(), nil))
}

// apply proposes the commands one at a time.
func (p *plan) apply(s *scope, done func(Result)) {
	if s.dryRun {
		done(p.Result)
		return
	}
	forEach(p.withClaims(s.Link), 1, func(c command, next func(error)) {
		if !s.active() {
			next(errInactive)
			return
		}
		if (c.changes == 0 || c.widens) && p.Err != nil { // after a refusal, release no claims and widen no access
			next(nil)
			return
		}
		ask.Propose(s.Box, c.kind, c.body, commandTimeout, func(reply json.RawMessage, err error) {
			if err == nil && c.changes > 0 {
				err = p.record(s, c, reply)
			}
			next(err)
		})
	}, func(err error) {
		p.Err = cmp.Or(err, p.Err)
		done(p.Result)
	})
}

// record writes a command's changes to the audit log. A refused change sets p.Err rather than returning an error, so that
// later removals still run.
func (p *plan) record(s *scope, c command, reply json.RawMessage) error {
	var got message.AccessResults // UserResults has a subset of its fields
	var configs message.AlterResults
	var result any = &got
	if c.kind == message.CmdAlterConfigs {
		result = &configs
	}
	if json.Unmarshal(reply, result) != nil || len(got.Results)+len(configs.Resources) != c.changes {
		return errors.New("invalid reply from the metadata leader")
	}
	gate.Of(s.Node).Recorder(s.subject()).Command(c.kind, c.body, result, audit.OK)
	for _, r := range configs.Resources {
		if r.Code != kerror.None && p.Err == nil {
			p.Err = fmt.Errorf("group %q: %s (%w)", r.Name, r.Message, r.Code)
		}
	}
	for _, r := range got.Results {
		if r.Code != kerror.None && p.Err == nil {
			p.Err = fmt.Errorf("%s (%w)", r.Message, r.Code)
		}
	}
	return nil
}

// sortedKeys returns the keys that are in either map.
func sortedKeys[A, B any](a map[string]A, b map[string]B) []string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(keys)
	return slices.Compact(keys)
}
