package validation

import "slices"

// queue has the jobs that wait for a worker. Principals take turns, however many connections they have.
type queue struct {
	turns []lane // each key of jobs once
	jobs  map[lane][]*job
}

// lane is a principal's jobs that can start under the same conditions.
type lane struct {
	principal        string
	reportOnly, wide bool
}

func (q *queue) push(j *job) {
	l := lane{j.Principal, j.reportOnly(), j.wide}
	if q.jobs == nil {
		q.jobs = map[lane][]*job{}
	}
	if q.jobs[l] == nil {
		q.turns = append(q.turns, l)
	}
	q.jobs[l] = append(q.jobs[l], j)
}

// pop returns the next job of an open lane, or nil.
func (q *queue) pop(open func(lane) bool) *job {
	i := slices.IndexFunc(q.turns, open)
	if i < 0 {
		return nil
	}
	l := q.turns[i]
	q.turns = slices.Delete(q.turns, i, i+1)
	jobs := q.jobs[l]
	j := jobs[0]
	jobs[0] = nil
	if len(jobs) == 1 {
		delete(q.jobs, l)
	} else {
		q.jobs[l], q.turns = jobs[1:], append(q.turns, l)
	}
	return j
}
