package validation

import "chronik/actors/node/budget"

// queue holds the jobs that wait for a worker. Principals are served round-robin, however many connections they have.
type queue struct{ budget.FairQueue[lane, *job] }

// lane is a principal's jobs that can start under the same conditions.
type lane struct {
	principal               string
	reportOnly, memoryHeavy bool
}

func (q *queue) push(j *job) { q.Push(lane{j.Principal, j.reportOnly(), j.memoryHeavy}, j) }
