package validation

import (
	"cmp"
	"time"

	"chronik/actors/registry/registrycall"
	"chronik/protocol/batch"
)

const tooBusy = "the node has too much to validate"

// job is a Check in progress. Its batches are decided in order.
type job struct {
	*Check
	cached      cache
	deadline    time.Duration // monotonic
	memoryHeavy bool          // decompression needs much memory
	verdicts    []Verdict
	listed      int // record errors beyond the first of each batch

	answers     map[registrycall.Key]answer // of its look-ups
	held        int64                       // memory of the schemas in answers
	unknown     int                         // look-ups that found no schema
	unavailable string                      // why it makes no more look-ups

	// Of the current batch, between its two scans.
	used     map[registrycall.Key]answer
	missing  []registrycall.Key
	rescan   bool
	exceeded string
}

func newJob(c *Check, cached cache, deadline time.Duration) *job {
	j := &job{Check: c, cached: cached, deadline: deadline,
		used: map[registrycall.Key]answer{}, answers: map[registrycall.Key]answer{}}
	for i := range c.Batches {
		j.memoryHeavy = j.memoryHeavy || batch.WorkingMemory(c.Batches[i].Raw) > 0
	}
	return j
}

func (j *job) done() bool { return len(j.verdicts) == len(j.Batches) }

func (j *job) reportOnly() bool { return j.Batches[0].ReportOnly }

func (j *job) find(k registrycall.Key) answer {
	if a, ok := j.answers[k]; ok {
		return a
	}
	return answer{entry: j.cached(k)}
}

// step decides the next batch, or finds the schemas that are missing for it.
func (j *job) step(in *batch.Inspection) {
	s := scan{Batch: &j.Batches[len(j.verdicts)], find: j.find, used: j.used, steps: maxSteps,
		listed: 1 + maxListed - j.listed, final: j.rescan || j.unavailable != ""}
	s.run(in)
	if len(s.missing) > 0 && !s.final {
		j.missing, j.rescan = s.missing, true
		return
	}
	s.exceeded = cmp.Or(s.exceeded, j.exceeded)
	v := s.verdict(cmp.Or(j.unavailable, tooBusy))
	j.verdicts = append(j.verdicts, v)
	j.listed += max(len(v.Records)-1, 0)
	j.rescan, j.exceeded = false, ""
	clear(j.used)
}

// resolved records the registry's reply for the first missing schema. Look-ups stop once the job's schemas exceed limit
// bytes.
func (j *job) resolved(r *registrycall.ResolveReply, limit int64) {
	if r.Err != nil && r.Err.Code.Status() >= 500 {
		j.stopLookups(r.Err.Message)
		return
	}
	key, a := j.missing[0], answer{r.Entry, r.Err, true}
	j.answers[key], j.used[key] = a, a
	j.missing = j.missing[1:]
	if r.Entry == nil {
		j.unknown++
		if j.unknown >= maxUnknown {
			j.missing = nil // the batch is invalid anyway
		}
		return
	}
	j.held += int64(r.Entry.Schema.Memory())
	if j.held > limit {
		if len(j.missing) > 0 {
			j.exceeded = "the request's schemas do not fit the node's cache; send smaller batches"
		}
		j.stopLookups(tooBusy)
	}
}

func (j *job) stopLookups(why string) { j.missing, j.unavailable = nil, why }

// abandon leaves the remaining batches undecided.
func (j *job) abandon(why string) {
	for _, b := range j.Batches[len(j.verdicts):] {
		j.verdicts = append(j.verdicts, Undecided(b.Count, why))
	}
}
