package httpserver

import (
	"errors"
	"net/http"
	"slices"

	"chronik/actors/access/gate"
)

// Caller is the principal of a request. Its decisions, audit events and metrics are those of a Kafka request.
type Caller struct {
	Subject gate.Subject

	gate  *gate.Gate // nil: the broker has not started
	needs []gate.Permission
}

type callerKey struct{}

// CallerOf returns the caller of a request to a service that is not Public.
func CallerOf(r *http.Request) *Caller {
	c, ok := r.Context().Value(callerKey{}).(*Caller)
	if !ok {
		panic("BUG: a request to a public HTTP service has no caller")
	}
	return c
}

// Authorize decides an operation on a named resource, and records a denial. StatusOf translates the error.
func (c *Caller) Authorize(p gate.Permission, name string) error {
	if err := c.canDecide(p); err != nil {
		return err
	}
	return c.gate.Authorize(c.Subject, p, name)
}

// Visible is Authorize for filtering a listing, and records nothing. After an error the whole listing must fail.
func (c *Caller) Visible(p gate.Permission, name string) (bool, error) {
	if err := c.canDecide(p); err != nil {
		return false, err
	}
	return c.gate.Visible(c.Subject, p, name)
}

var errStarting = errors.New("the node is starting; try again")

func (c *Caller) canDecide(p gate.Permission) error {
	if !slices.Contains(c.needs, p) {
		panic("BUG: the HTTP service does not declare " + p.String())
	}
	if c.gate == nil {
		return errStarting
	}
	return nil
}

// Recorder writes the caller's changes to the audit log. It needs a started broker, as PerResource ensures.
func (c *Caller) Recorder() gate.Recorder { return c.gate.Recorder(c.Subject) }

// StatusOf returns the status for an error of a Caller: 403 for a denial, and 503 if the node cannot decide, so that
// the client tries again.
func StatusOf(err error) int {
	if errors.Is(err, gate.ErrDenied) {
		return http.StatusForbidden
	}
	return http.StatusServiceUnavailable
}
