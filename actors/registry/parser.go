package registry

import (
	"encoding/json"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/node/budget"
	"chronik/actors/registry/registrycall"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
)

// parser does the manager's slow work, so that forwarding never waits for it.
type parser struct{ *Service }

// parseJob turns the shard's answer to a Resolve into an Entry. It returns to the manager with the outcome.
type parseJob struct {
	key    Key
	answer *frame

	entry *registrycall.Entry
	err   error
}

// emptyJob runs a query against a registry that has no topic yet. It returns to the manager with the result.
type emptyJob struct {
	token uint64
	query *query

	result *result
}

// Receive implements actor.Actor.
func (p parser) Receive(ctx actor.Context) {
	switch job := ctx.Message().(type) {
	case *parseJob:
		job.entry, job.err = p.parse(job.key, job.answer)
		ctx.Send(p.manager.Load(), job)
	case *emptyJob:
		job.result, _ = p.runAlone(newState(&budget.Meter{}), job.query, lossCount(p.node.View.Image(), 0))
		ctx.Send(p.manager.Load(), job)
	}
}

func (p parser) parse(k Key, answer *frame) (e *registrycall.Entry, err error) {
	var b bundle
	if err := json.Unmarshal(answer.Result.body, &b); err != nil {
		return nil, schemaapi.Errorf(schemaapi.ForwardingFailed, "invalid answer of the schema registry's leader: %v", err)
	}
	e = &registrycall.Entry{Context: b.Context, ID: b.Schema.ID, Subjects: b.Subjects, Deleted: b.Deleted, Repeated: b.Repeated}
	if old := p.Cached(registrycall.Key(k)); old != nil && old.ID == e.ID && old.Context == e.Context {
		e.Schema = old.Schema
	} else if e.Schema, err = schema.ParseLax(b.Schema.Definition, b.resolve); err != nil {
		return nil, err
	}
	p.cache.put(string(k.cacheKey(nil)), &cached{entry: e}, answer)
	return e, nil
}
