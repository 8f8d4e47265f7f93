package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kerror"
)

// decision is the outcome of one input, for a group of any kind: the records to store, in one append, and the actions
// that follow. The group changes only when the records are committed and applied.
type decision struct {
	records    []record
	why        string // why the records raise the group's epoch; "" if they do not
	converts   bool   // they change the group's kind
	downgrades bool   // they turn a consumer group into a classic one with the same members

	stored func()        // called once the records are applied, or at once if there are none; may be nil
	failed func()        // called if they were refused; may be nil
	reply  kmsg.Response // sent after stored; nil: the call is answered otherwise
}

// decider makes a decision when its turn in the queue comes. An error must be a Refusal.
type decider func() (decision, error)

// storing returns the operation that makes a decision, stores it and answers c. c is nil if nobody waits.
func (g *machine) storing(c *call, decide decider) *op {
	var d decision
	return &op{call: c, decide: func() []record {
		var err error
		d, err = decide()
		switch {
		case err != nil:
			g.reply(c, refusal(c.Request, err))
			return nil
		case len(d.records) == 0:
			d.finish(&g.groupIO, c)
			return nil
		}
		g.converting, g.flight.deciding = d.converts, d.why
		return d.records
	}, done: func(code kerror.Code) {
		if g.converting { // timers were suspended during the conversion
			g.due(g.now)
		}
		g.converting, g.flight.deciding = false, ""
		if code == kerror.None {
			g.applied(&d)
			d.finish(&g.groupIO, c)
			return
		}
		if d.failed != nil {
			d.failed()
		}
		if c != nil {
			g.reply(c, refuse(c.Request, groupWriteError(code)))
		}
	}}
}

// then returns d with next added to the end of its stored callback.
func (d decision) then(next func()) decision {
	first := d.stored
	d.stored = func() {
		if first != nil {
			first()
		}
		next()
	}
	return d
}

func (d *decision) finish(io *groupIO, c *call) {
	if d.stored != nil {
		d.stored()
	}
	if d.reply != nil {
		io.reply(c, d.reply)
	}
}

// applied completes a change of the group's kind, and tells the flight recorder what a decision did.
func (g *machine) applied(d *decision) {
	if d.converts {
		g.classic.reset()
	}
	k := g.kind()
	switch {
	case d.downgrades:
		g.restore(g.now)
		g.flight.because("%s; only classic members remain, so the group was downgraded to the classic protocol", d.why)
		g.classic.rebalance()
	case d.why != "":
		g.flight.because("%s", d.why)
		g.flight.rebalanceBegins(g.now, k.name())
	}
	if g.flight.open() != nil && k.settled() {
		g.flight.rebalanceEnds(g.now, k.name(), k.status().epoch, k.size())
	}
}
