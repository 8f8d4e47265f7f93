package storeowner

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/node/metric"
	"chronik/actors/objectstore"
)

const (
	// A failed request is reported until a request of the same operation succeeds, or at most for this long.
	outageLasts, refusalLasts = time.Minute, 15 * time.Minute
	// recoveredAfter is how long a store must work before the log says so. One that flaps is logged once.
	recoveredAfter = time.Minute
)

// reporter turns the outcomes of requests and of the owner's checks into metrics, a health report and log lines.
type reporter struct {
	node *actors.Node
	gate *gate
	// failures has the last request of each operation, if it failed. Jobs write it.
	failures [objectstore.Operations]atomic.Pointer[failure]
	up       atomic.Bool

	check      error          // result of the last claim or verification
	logged     map[error]bool // the kinds of problems since the store last worked
	problemAt  time.Duration
	announced  bool
	verifiedAt time.Duration // when the marker was first found
}

type failure struct {
	err   error
	until time.Duration
}

// errFeatureLevel is the kind of a cluster.LevelError.
var errFeatureLevel = errors.New("feature level too low")

func newReporter(node *actors.Node, g *gate) *reporter {
	r := &reporter{node: node, gate: g, logged: map[error]bool{}}
	var requests, failed, bytes [objectstore.Operations]*metrics.Counter
	for op := range objectstore.Operations {
		counter := func(family string) *metrics.Counter {
			return node.Metrics.NewCounter(metric.Name(family, "operation", op.String()))
		}
		requests[op] = counter("chronik_object_store_requests_total")
		failed[op] = counter("chronik_object_store_errors_total")
		if op == objectstore.OpPut || op == objectstore.OpGet {
			bytes[op] = counter("chronik_object_store_bytes_total")
		}
	}
	node.Metrics.NewGauge("chronik_object_store_up", func() float64 {
		if r.up.Load() {
			return 1
		}
		return 0
	})
	node.Env.Objects.Observe(func(o objectstore.Outcome) {
		requests[o.Operation].Inc()
		if o.Bytes > 0 {
			bytes[o.Operation].AddInt64(o.Bytes)
		}
		if objectstore.Retriable(o.Err) {
			failed[o.Operation].Inc()
		}
		// Transit has its own condition. Its frequent requests would hide the failures of others, or flap the report.
		if o.Own && !o.Transit {
			r.observe(o)
		}
	})
	r.report()
	return r
}

func (r *reporter) observe(o objectstore.Outcome) {
	switch now := r.node.Env.Clock.Monotonic(); {
	case errors.Is(o.Err, objectstore.ErrUnavailable):
		r.failures[o.Operation].Store(&failure{o.Err, now + outageLasts})
	case objectstore.Retriable(o.Err):
		r.failures[o.Operation].Store(&failure{o.Err, now + refusalLasts})
	case o.Err == nil || errors.Is(o.Err, objectstore.ErrNotFound):
		r.failures[o.Operation].Store(nil)
	}
}

// checked notes the result of a claim or a verification.
func (r *reporter) checked(err error) {
	if r.check != nil && err == nil { // what kept the check from working has been repaired
		for op := range r.failures {
			r.failures[op].Store(nil)
		}
	}
	if err == nil && r.verifiedAt == 0 {
		r.verifiedAt = r.node.Env.Clock.Monotonic()
	}
	r.check = err
	r.report()
}

// problem returns the error to report, or nil. A failed check ranks first, then a refused request, then an outage.
func (r *reporter) problem(now time.Duration) error {
	err := r.check
	for op := range r.failures {
		f := r.failures[op].Load()
		if f == nil || now >= f.until {
			continue
		}
		if err == nil || (r.check == nil && errors.Is(err, objectstore.ErrUnavailable)) {
			err = f.err
		}
	}
	return err
}

func (r *reporter) report() {
	objects := r.node.Env.Objects
	log := r.node.Env.Log
	now := r.node.Env.Clock.Monotonic()
	state := &health.ObjectStore{URL: objects.URL()}
	err := r.problem(now)
	refusal := r.gate.refusal()
	ownership := r.gate.ownership.Load()
	state.Writable, state.RivalEpoch = ownership.owns && refusal == nil, ownership.rival
	r.reportFence(refusal)
	r.reportRenewal(objects.RenewalError())
	switch {
	case err != nil:
		var kind error
		state.Problem, state.Advice, kind = explain(err, r.node.View.Image())
		state.Outage, r.problemAt = kind == objectstore.ErrUnavailable, now
		if r.logged[kind] {
			break
		}
		r.logged[kind] = true
		say := log.Error
		if state.Outage {
			say = log.Warn
		}
		say("cannot use the object store", "url", state.URL, "error", state.Problem+"; "+state.Advice)
	case errors.Is(refusal, errDetached): // an operator's choice, so only a warning
		state.Problem, state.Advice = objectstore.SplitAdvice(refusal, "")
		state.Outage = true
	case refusal != nil:
	case !objects.Owned(), !ownership.owns && now-r.verifiedAt >= commandTimeout:
		state.Problem, state.Outage = "the owner of the prefix has not been checked yet", true
		state.Advice = "check again in a minute; the first check needs a metadata leader"
	case !r.announced || (len(r.logged) > 0 && now-r.problemAt >= recoveredAfter):
		r.announced = true
		clear(r.logged)
		log.Info("object store available", "url", state.URL)
	}
	r.up.Store(state.Problem == "" && refusal == nil)
	r.node.Health.ObjectStore.Store(state)
}

// reportFence raises or clears the condition of a prefix that another copy of the cluster owns.
func (r *reporter) reportFence(refusal error) {
	conditions := &r.node.Health.Conditions
	if !errors.Is(refusal, errRival) {
		conditions.Clear(health.PrefixFenced, "")
		return
	}
	problem, _ := objectstore.SplitAdvice(refusal, "")
	advice := rivalAdvice
	if !r.node.View.Image().AtLeast(cluster.Level4) {
		advice = remedy.Advise("run %s; then, %s", remedy.Upgrade.With(), advice)
	}
	url := r.node.Env.Objects.URL()
	c := health.Condition{Problem: "nothing is written to " + url + ": " + problem}.Advise("%s", advice)
	if conditions.Raise(health.PrefixFenced, c) {
		r.node.Env.Log.Error("object store prefix fenced; not uploading or deleting", "url", url, "error", refusal)
	}
}

// reportRenewal raises or clears the condition of credentials that still work, but could not be renewed.
func (r *reporter) reportRenewal(err error) {
	conditions := &r.node.Health.Conditions
	if err == nil {
		conditions.Clear(health.CredentialsStale, "")
		return
	}
	problem, advice := objectstore.SplitAdvice(err, "")
	c := health.Condition{Problem: "the object store's credentials need renewal: " + problem, Advice: advice}
	if conditions.Raise(health.CredentialsStale, c) {
		r.node.Env.Log.Warn("object store credentials need renewal", "error", err)
	}
}

// explain returns a problem's cause, remedy and kind.
func explain(err error, im *cluster.Image) (problem, advice string, kind error) {
	recorded := im.ObjectStore
	var level *cluster.LevelError
	switch {
	case errors.Is(err, objectstore.ErrForeign) && recorded != nil:
		return err.Error(), "give this node the cluster's store, which was " + recorded.URL, objectstore.ErrForeign
	case errors.Is(err, objectstore.ErrForeign):
		return err.Error(), "give this cluster an empty prefix of its own; " +
			"to continue with that data, start empty nodes with --restore-from", objectstore.ErrForeign
	case errors.Is(err, objectstore.ErrNotFound) && recorded != nil:
		key := objectstore.Marker{Cluster: im.ClusterID, ID: recorded.Marker}.Key()
		return "this is not the store that the cluster uses: it lacks " + key,
			fmt.Sprintf("give all nodes the same store, which was %s (a directory must be shared); if that is lost "+
				"for good, create the missing object here, with any content", recorded.URL), objectstore.ErrNotFound
	case errors.As(err, &level):
		kind = errFeatureLevel
	case errors.Is(err, objectstore.ErrDenied):
		kind = objectstore.ErrDenied
	case errors.Is(err, objectstore.ErrMisconfigured):
		kind = objectstore.ErrMisconfigured
	default:
		kind = objectstore.ErrUnavailable
	}
	problem, advice = objectstore.SplitAdvice(err, "check the store; local data are kept until they are uploaded")
	return problem, advice, kind
}
