package registry

import (
	"cmp"
	"errors"
	"net/http"
	"time"

	"chronik/actors/node/budget"
	"chronik/actors/node/health"
	"chronik/protocol/must"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
)

// execution runs one query against the state. Changes are applied immediately, and rolled back if the query fails.
type execution struct {
	*request
	access
	task    *task
	state   *state
	now     time.Time
	losses  int64  // see lossCount
	lineage string // see lineageOf
	level6  bool   // the cluster has feature level 6
	level7  bool
	evicts  bool  // config.EvictDeletedSubjects
	memory  int64 // the state's memory limit in bytes

	changes          []change
	grown            int64 // bytes that they add
	printed, inlined int   // bytes of schemas: all that were printed; those parsed in this run
	evicted          int   // versions
	suspended        *job
	undecided        error    // why two schemas could not be compared
	detail           string   // for the audit log
	readers          []string // see result
	source           *row     // see result
	full             *health.Condition
}

// handler returns the body of a response.
type handler func(*execution) ([]byte, error)

// run executes the query and returns its result, or nil if the query is suspended.
func (x *execution) run() *result {
	body, err := x.respond(x.task.Query)
	if x.suspended != nil {
		x.state.undo(x.changes)
		return nil
	}
	switch err = cmp.Or(x.stale, x.undecided, err); {
	case err != nil:
	case len(body) > schemaapi.MaxResponse:
		err = errResponseTooLarge
	case x.grown > 0 && x.method != http.MethodDelete && !x.state.meter.AdmitFor(userOf(x.caller), 0, x.memory):
		err = x.refuseFull("the schema registry has used its "+budget.Size(x.memory)+" of memory, or a user's share of it",
			x.adviceWhenFull()+"or "+budget.Remedy)
	}
	if err != nil {
		x.state.undo(x.changes)
		x.changes = nil
		return failure(err)
	}
	return &result{Status: http.StatusOK, body: body, Changed: len(x.changes) > 0, Detail: x.detail, Readers: x.readers,
		source: x.source}
}

func (x *execution) respond(q *query) (_ []byte, err error) {
	if q.Key != nil {
		return x.bundle(*q.Key)
	}
	if x.request, err = parseRequest(q.request()); err != nil {
		return nil, err
	}
	if err := x.authorize(x.request); err != nil {
		return nil, err
	}
	return x.serve(x)
}

var errResponseTooLarge = schemaapi.Errorf(schemaapi.TooLarge,
	"the response would exceed %d MiB; read it in pages, with offset and limit", schemaapi.MaxResponse>>20)

func (x *execution) refuseFull(problem, advice string) error {
	x.full = &health.Condition{Problem: problem, Advice: advice}
	return schemaapi.Errorf(schemaapi.NotPermitted, "%s; %s", problem, advice)
}

// put stores a row, and charges its memory to the caller.
func (x *execution) put(r *row) {
	r.owner = userOf(x.caller)
	x.set(r.key, r)
}

func (x *execution) set(k key, r *row) {
	if x.event == "" {
		panic("BUG: the route " + x.pattern + " changes the registry, but has no audit event")
	}
	old := x.state.set(k, r)
	if old != nil {
		x.grown -= old.size()
	}
	if r != nil {
		x.grown += r.size()
	}
	if old != r {
		x.changes = append(x.changes, change{k, old, r})
	}
}

// apiError converts an error to a REST API error, assigning codes to the errors of package schema.
func apiError(err error) *schemaapi.Error {
	var known *schemaapi.Error
	switch {
	case errors.As(err, &known):
		return known
	case errors.Is(err, schema.ErrTooLarge):
		return schemaapi.Errorf(schemaapi.TooLarge, "%.4000s", err)
	}
	return schemaapi.Errorf(schemaapi.InvalidSchema, "%.4000s", err)
}

func constant(body string) handler {
	return func(*execution) ([]byte, error) { return []byte(body), nil }
}

func asJSON[T any](serve func(*execution) (T, error)) handler {
	return func(x *execution) ([]byte, error) {
		v, err := serve(x)
		if err != nil {
			return nil, err
		}
		return must.JSON(v), nil
	}
}

func asList[T any](serve func(*execution) ([]T, error)) handler {
	return asJSON(func(x *execution) ([]T, error) {
		all, err := serve(x)
		return page(x.request, all), err
	})
}

func asText(serve func(*execution) (*schemaapi.Schema, error)) handler {
	return func(x *execution) ([]byte, error) {
		s, err := serve(x)
		if err != nil {
			return nil, err
		}
		x.source = nil
		return []byte(s.Text), nil
	}
}
