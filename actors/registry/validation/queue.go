package validation

import "chronik/actors/node/budget"

// queue has the jobs that wait for a worker. Principals take turns, however many connections they have.
type queue struct{ budget.FairQueue[lane, *job] }

// lane is a principal's jobs that can start under the same conditions.
type lane struct {
	principal        string
	reportOnly, wide bool
}

func (q *queue) push(j *job) { q.Push(lane{j.Principal, j.reportOnly(), j.wide}, j) }
