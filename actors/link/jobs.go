package link

import "time"

// job is periodic work whose runs do not overlap.
type job struct {
	running bool
	ran     bool
	ended   time.Duration
}

// every starts a run if the last one ended at least an interval ago.
func (j *job) every(h *host, interval time.Duration, run func(done func())) {
	if j.running || (j.ran && h.now()-j.ended < interval) {
		return
	}
	j.running = true
	run(func() { *j = job{ran: true, ended: h.now()} })
}

// expedite lets the next run start without the interval, unless one is under way.
func (j *job) expedite() { j.ran = false }

// queue runs tasks one at a time. It needs no limit, since only jobs and a bounded number of admin calls add tasks.
type queue struct{ tasks []func(done func()) }

func (q *queue) add(task func(done func())) {
	q.tasks = append(q.tasks, task)
	if len(q.tasks) == 1 {
		task(q.next)
	}
}

func (q *queue) next() {
	q.tasks = q.tasks[1:]
	if len(q.tasks) > 0 {
		q.tasks[0](q.next)
	}
}

// step is asynchronous work that may fail.
type step func(done func(error))

// sequence runs steps until one fails.
func sequence(done func(error), steps ...step) {
	if len(steps) == 0 {
		done(nil)
		return
	}
	steps[0](func(err error) {
		if err != nil {
			done(err)
			return
		}
		sequence(done, steps[1:]...)
	})
}
