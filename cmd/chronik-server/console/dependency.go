package console

import (
	"fmt"
	"sync"
	"time"

	"chronik/actors/node/health"
)

// failureAge is how long a failure is reported if nobody tries again. It outlasts the delay of the alert.
const failureAge = 30 * time.Minute

// dependency reports failures of an external service as health conditions, one per step, such as OIDC discovery. The
// console does not probe the service, so it only sees the failures that users' requests run into.
type dependency struct {
	conditions *health.Conditions
	kind       health.Kind
	advice     string

	mu     sync.Mutex
	expiry map[string]*time.Timer // by step
}

// report raises the condition of a step, or clears it if err is nil.
func (d *dependency) report(step string, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if timer := d.expiry[step]; timer != nil {
		timer.Stop()
	}
	if err == nil {
		d.conditions.Clear(d.kind, step)
		return
	}
	d.conditions.Raise(d.kind, health.Condition{Subject: step, Advice: d.advice,
		Problem: fmt.Sprintf("the console's last %s failed: %.400s", step, err)})
	if d.expiry == nil {
		d.expiry = map[string]*time.Timer{}
	}
	d.expiry[step] = time.AfterFunc(failureAge, func() { d.conditions.Clear(d.kind, step) })
}
