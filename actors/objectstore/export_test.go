package objectstore

import "context"

// The tests are in package objectstore_test, because memstore imports objectstore. They need these internals.

const SpanSize = spanSize

var NewJobs = newJobs

func (j *Jobs) Context() context.Context { return j.ctx }
func (j *Jobs) ForkBytes() int64         { return j.forkBytes }
