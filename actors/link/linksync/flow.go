package linksync

import "cmp"

// join waits for several operations, and keeps the first error.
type join struct {
	left int
	err  error
	done func(error)
}

func newJoin(done func(error)) *join { return &join{left: 1, done: done} }

// add registers an operation, and returns its completion callback.
func (j *join) add() func(error) {
	j.left++
	return j.finish
}

// wait must be called after the last add. It does not block: done runs once all operations have finished.
func (j *join) wait() { j.finish(nil) }

func (j *join) finish(err error) {
	j.err = cmp.Or(j.err, err)
	j.left--
	if j.left == 0 {
		j.done(j.err)
	}
}

// inChunks handles size items at a time, and stops at the first error.
func inChunks[T any](items []T, size int, handle func([]T, func(error)), done func(error)) {
	if len(items) == 0 {
		done(nil)
		return
	}
	n := min(size, len(items))
	handle(items[:n], func(err error) {
		if err != nil {
			done(err)
			return
		}
		inChunks(items[n:], size, handle, done)
	})
}

// forEach is inChunks with a call for each item.
func forEach[T any](items []T, atOnce int, handle func(T, func(error)), done func(error)) {
	inChunks(items, atOnce, func(chunk []T, next func(error)) {
		all := newJoin(next)
		for _, item := range chunk {
			handle(item, all.add())
		}
		all.wait()
	}, done)
}

// serial runs one pass at a time. Each caller gets the result of a pass that began after its call.
type serial struct {
	pass    func(done func(Result))
	running bool
	waiting []func(Result)
}

func (s *serial) run(done func(Result)) {
	s.waiting = append(s.waiting, done)
	s.next()
}

func (s *serial) next() {
	if s.running || len(s.waiting) == 0 {
		return
	}
	callers := s.waiting
	s.running, s.waiting = true, nil
	s.pass(func(r Result) {
		for _, done := range callers {
			done(r)
		}
		s.running = false
		s.next()
	})
}
