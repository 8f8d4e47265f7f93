package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/internal/term"
)

const (
	lookEvery       = 250 * time.Millisecond
	electPatience   = 30 * time.Second // for the election of all preferred leaders
	troublePatience = time.Minute      // how long retriable errors are tolerated
	// After overruledAfter, every node knows the target that was requested, and another one means that
	// somebody else has changed it. It must show up more than looksAgain times in a row: partitions and
	// reassignments are read one after the other, so that a move that ends in between seems to have
	// another target.
	overruledAfter = 20 * time.Second
	looksAgain     = 3
)

// mover carries out a plan, with at most parallel partitions moving at the same time.
type mover struct {
	o        *operator
	parallel int
	timeout  time.Duration
	sizes    func(partitionID) int64
	waiting  []change
	moving   map[partitionID]*moving
	progress *progress
	trouble  time.Time // since when there were only errors; zero if there is none
}

type moving struct {
	change
	since time.Time
	other int // how many times in a row another target was found
}

// moveOptions checks the options that all moving commands have.
func moveOptions(c *cli.Context) error {
	if n := c.Int("parallel"); n < 1 {
		return term.Usage("--parallel %d: must be at least 1", n)
	}
	if d := c.Duration("timeout"); d <= 0 {
		return term.Usage("--timeout %v: must be positive, for example --timeout 1h", d)
	}
	return nil
}

// carryOut carries out a plan, and returns when every partition is where it should be. Partitions without
// a leader cannot move. They get some time to elect one, since a node may just have come or gone; those
// that still have none are left out, so that they do not hold up the others, and reported at the end.
func (o *operator) carryOut(c *cli.Context, v *view, plan []change) error {
	alone, err := o.leaderless(v, plan)
	if err != nil {
		return err
	}
	var stuck []string
	plan = slices.DeleteFunc(slices.Clone(plan), func(x change) bool {
		alone := alone[x.partitionID]
		if alone {
			stuck = append(stuck, fmt.Sprintf("%s (replicas on nodes %s)", x.partitionID, term.IDText(x.From)))
		}
		return alone
	})
	sizes := func(id partitionID) int64 { return v.part(id).size }
	m := &mover{o: o, parallel: c.Int("parallel"), timeout: c.Duration("timeout"), sizes: sizes, waiting: slices.Clone(plan), moving: map[partitionID]*moving{}}
	m.progress = newProgress(o.out, o.term, plan, sizes, time.Now())
	err = m.run()
	m.progress.end(time.Now())
	if err == nil && len(stuck) > 0 {
		err = fmt.Errorf("cannot reassign %s without a leader: %s\n"+
			"start more of their replicas, then run the command again", term.Plural(len(stuck), "partition"), firstOf(stuck))
	}
	return err
}

// leaderless returns the partitions of a plan that have no leader, after waiting for some time.
func (o *operator) leaderless(v *view, plan []change) (map[partitionID]bool, error) {
	alone := map[partitionID]bool{}
	for _, x := range plan {
		if v.part(x.partitionID).leader < 0 {
			alone[x.partitionID] = true
		}
	}
	for deadline := time.Now().Add(failoverPatience); len(alone) > 0 && time.Now().Before(deadline); {
		if err := o.pause(lookEvery); err != nil {
			return nil, err
		}
		fresh, err := o.lookAt(slices.Collect(maps.Keys(alone)))
		if err != nil {
			continue
		}
		maps.DeleteFunc(alone, func(id partitionID, _ bool) bool {
			p := fresh.part(id)
			return p == nil || p.leader >= 0
		})
	}
	return alone, nil
}

// withUnderWay adds to a plan the reassignments under way of the partitions that match. Plans are made as
// if these were done, so a repeated command has to wait for them.
func (v *view) withUnderWay(plan []change, match func(*partView) bool) []change {
	for _, p := range v.parts {
		if len(p.adding)+len(p.removes) > 0 && match(p) && !slices.ContainsFunc(plan, func(c change) bool { return c.partitionID == p.partitionID }) {
			plan = append(plan, change{p.partitionID, missing(p.replicas, p.adding), p.target()})
		}
	}
	return plan
}

func (m *mover) run() error {
	deadline := time.Now().Add(m.timeout)
	for {
		fresh, err := m.step()
		switch {
		case m.passing(err) != nil:
			return err
		case len(m.waiting)+len(m.moving) == 0:
			return nil
		case time.Now().After(deadline):
			return fmt.Errorf("%s not reassigned after %v: %s; started reassignments continue; run "+
				"the command again to resume",
				term.Plural(len(m.waiting)+len(m.moving), "partition"), m.timeout,
				cmp.Or(m.waits(fresh), "the cluster is not responding"))
		}
		m.progress.show(time.Now(), m.waits(fresh))
		if err := m.o.pause(lookEvery); err != nil {
			return err
		}
	}
}

// step requests the next moves and removes those that are done.
func (m *mover) step() (*view, error) {
	if err := m.submit(); err != nil {
		return nil, err
	}
	fresh, err := m.o.lookAt(slices.Collect(maps.Keys(m.moving)))
	if err != nil {
		return nil, err
	}
	return fresh, m.settle(fresh)
}

// passing returns nil for errors that may go away, for up to troublePatience: leaders and controllers
// change.
func (m *mover) passing(err error) error {
	var final finalError
	switch {
	case err == nil:
		m.trouble = time.Time{}
		return nil
	case m.o.ctx.Err() != nil || errors.As(err, &final):
		return err
	case m.trouble.IsZero():
		m.trouble = time.Now()
	case time.Since(m.trouble) > troublePatience:
		return err
	}
	return nil
}

// pause waits for d. It returns an error after Ctrl-C.
func (o *operator) pause(d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-o.ctx.Done():
		return o.ctx.Err()
	case <-t.C:
		return nil
	}
}

// finalError marks an error that would come again after a retry.
type finalError struct{ error }

// submit requests as many moves as may be under way.
func (m *mover) submit() error {
	n := min(m.parallel-len(m.moving), len(m.waiting))
	if n <= 0 {
		return nil
	}
	took, err := m.o.reassign(m.waiting[:n])
	for _, id := range took {
		at := slices.IndexFunc(m.waiting, func(c change) bool { return c.partitionID == id })
		m.moving[id] = &moving{change: m.waiting[at], since: time.Now()}
		m.waiting = slices.Delete(m.waiting, at, at+1)
	}
	return err
}

// reassign requests changes and returns those that the cluster has accepted.
func (o *operator) reassign(changes []change) (took []partitionID, err error) {
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.TimeoutMillis = int32(callPatience / time.Millisecond)
	topics := map[string]*kmsg.AlterPartitionAssignmentsRequestTopic{}
	for _, c := range changes {
		t := topics[c.Topic]
		if t == nil {
			x := kmsg.NewAlterPartitionAssignmentsRequestTopic()
			x.Topic = c.Topic
			t, topics[c.Topic] = &x, &x
		}
		p := kmsg.NewAlterPartitionAssignmentsRequestTopicPartition()
		p.Partition, p.Replicas = c.Index, c.To
		t.Partitions = append(t.Partitions, p)
	}
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		req.Topics = append(req.Topics, *topics[name])
	}
	ctx, cancel := o.call()
	defer cancel()
	r, err := req.RequestWith(ctx, o.cl)
	if err == nil {
		err = refusalOf(r.ErrorCode, r.ErrorMessage)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot start reassignments: %w", err)
	}
	return taken(r)
}

// taken returns the accepted changes in a response. Those of deleted topics count as accepted, as there
// is nothing left to do.
func taken(r *kmsg.AlterPartitionAssignmentsResponse) (took []partitionID, err error) {
	var refused, later []string
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			id := partitionID{t.Topic, p.Partition}
			switch e := refusalOf(p.ErrorCode, p.ErrorMessage); {
			case e == nil, p.ErrorCode == kerr.UnknownTopicOrPartition.Code:
				took = append(took, id)
			case kerr.IsRetriable(kerr.ErrorForCode(p.ErrorCode)):
				later = append(later, fmt.Sprintf("%s: %v", id, e))
			default:
				refused = append(refused, fmt.Sprintf("%s: %v", id, e))
			}
		}
	}
	if len(refused) > 0 {
		return took, finalError{fmt.Errorf("reassignment rejected: %s; if the cluster's nodes have changed, run the "+
			"command again", strings.Join(refused, "; "))}
	}
	if len(later) > 0 {
		return took, fmt.Errorf("reassignments not accepted yet: %s", strings.Join(later, "; "))
	}
	return took, nil
}

// lookAt reads the state of some partitions, including their reassignments.
func (o *operator) lookAt(ids []partitionID) (*view, error) {
	only := map[string][]int32{}
	for _, id := range ids {
		only[id.Topic] = append(only[id.Topic], id.Index)
	}
	v := &view{}
	if len(only) == 0 {
		return v, nil
	}
	if err := o.lookAtTopics(v, slices.Sorted(maps.Keys(only))...); err != nil {
		return nil, err
	}
	return v, o.lookAtMoves(v, only)
}

// settle removes the moves that are done.
func (m *mover) settle(fresh *view) error {
	for id, x := range m.moving {
		p := fresh.part(id)
		switch {
		case p == nil: // the topic was deleted meanwhile
		case !slices.Equal(p.target(), x.To):
			if x.other++; time.Since(x.since) > overruledAfter && x.other > looksAgain {
				return finalError{fmt.Errorf("%s is now assigned to nodes %s instead of %s: another client is "+
					"changing the cluster; run the command again when it has finished",
					id, term.IDText(p.target()), term.IDText(x.To))}
			}
			continue
		case len(p.adding)+len(p.removes) > 0 || len(lagging(fresh, p)) > 0:
			x.other = 0
			continue
		}
		m.progress.finished(weigh(&x.change, m.sizes))
		delete(m.moving, id)
	}
	return nil
}

// lagging returns the nodes that should have a replica and are up, but not in sync.
func lagging(v *view, p *partView) (out []int32) {
	for _, n := range missing(p.target(), p.inSync) {
		if v.node(n) != nil {
			out = append(out, n)
		}
	}
	return out
}

// waits describes what the first of the moving partitions is waiting for.
func (m *mover) waits(fresh *view) string {
	if fresh == nil || len(m.moving) == 0 {
		return ""
	}
	id := slices.SortedFunc(maps.Keys(m.moving), comparePartitions)[0]
	p := fresh.part(id)
	switch {
	case p == nil:
		return ""
	case p.leader < 0:
		return fmt.Sprintf("%s has no leader", id)
	case !slices.Equal(p.target(), m.moving[id].To): // normally only for a moment, see overruledAfter
		return fmt.Sprintf("%s is now assigned to nodes %s instead of %s",
			id, term.IDText(p.target()), term.IDText(m.moving[id].To))
	}
	for _, n := range p.target() {
		if fresh.node(n) == nil && slices.Contains(p.adding, n) {
			return fmt.Sprintf("%s is waiting for node %d, which is unreachable", id, n)
		}
	}
	if behind := lagging(fresh, p); len(behind) > 0 {
		return fmt.Sprintf("%s is being copied to node %s", id, term.IDText(behind))
	}
	if len(p.offline) > 0 {
		return fmt.Sprintf("%s is waiting for offline node %s", id, term.IDText(p.offline))
	}
	if len(p.removes) == 0 {
		return fmt.Sprintf("%s has been copied to node %s, which is being promoted to voter", id, term.IDText(p.adding))
	}
	return fmt.Sprintf("%s is removing its replica on node %s", id, term.IDText(p.removes))
}

// elect has preferred leaders elected. It returns those that do not lead after electPatience, with the
// reason.
func (o *operator) elect(want map[partitionID]int32) (left map[partitionID]string, err error) {
	deadline := time.Now().Add(electPatience)
	left = map[partitionID]string{}
	for {
		v, err := o.lookAt(slices.Collect(maps.Keys(want)))
		if err == nil {
			for id, node := range want {
				if p := v.part(id); p == nil || p.leader == node {
					delete(want, id)
					delete(left, id)
				}
			}
		}
		if len(want) == 0 {
			return nil, nil
		}
		if err == nil {
			err = o.electOnce(want, left)
		}
		if time.Now().After(deadline) {
			return left, err
		}
		if err := o.pause(lookEvery); err != nil {
			return nil, err
		}
	}
}

func (o *operator) electOnce(want map[partitionID]int32, left map[partitionID]string) error {
	req := kmsg.NewPtrElectLeadersRequest()
	req.TimeoutMillis = 5000
	topics := map[string][]int32{}
	for id := range want {
		left[id] = "no election yet"
		topics[id.Topic] = append(topics[id.Topic], id.Index)
	}
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		t := kmsg.NewElectLeadersRequestTopic()
		t.Topic, t.Partitions = name, topics[name]
		req.Topics = append(req.Topics, t)
	}
	ctx, cancel := o.call()
	defer cancel()
	r, err := req.RequestWith(ctx, o.cl)
	if err == nil {
		err = refusalOf(r.ErrorCode, nil)
	}
	if err != nil {
		return fmt.Errorf("cannot elect leaders: %w", err)
	}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			if e := refusalOf(p.ErrorCode, p.ErrorMessage); e != nil {
				left[partitionID{t.Topic, p.Partition}] = e.Error()
			}
		}
	}
	return nil
}

// lead has preferred leaders elected after moves, and prints the result. The command succeeds even if
// some do not lead.
func (o *operator) lead(want map[partitionID]int32) error {
	if len(want) == 0 {
		return nil
	}
	n := len(want)
	left, err := o.elect(want)
	if err != nil {
		return err
	}
	fmt.Fprintf(o.out, "%d of %s transferred\n", n-len(left), term.Plural(n, "leader"))
	for i, id := range slices.SortedFunc(maps.Keys(left), comparePartitions) {
		if i == mostNamed {
			fmt.Fprintf(o.out, "  and %d more\n", len(left)-i)
			break
		}
		fmt.Fprintf(o.out, "  %s is not led by node %d: %s\n", id, want[id], left[id])
	}
	if len(left) > 0 {
		fmt.Fprintf(o.out, "run the command again once those nodes are in sync (%s)\n", o.command("status"))
	}
	return nil
}

// printPlan prints a plan, or if short is set only its first changes.
func (o *operator) printPlan(v *view, plan []change, short bool) error {
	if len(plan) == 0 {
		return nil
	}
	w := tabwriter.NewWriter(o.out, 0, 8, 2, ' ', 0)
	fmt.Fprintln(w, "PARTITION\tCURRENT REPLICAS\tNEW REPLICAS\tTO COPY")
	copies, bytes := 0, int64(0)
	for i := range plan {
		c := &plan[i]
		n := len(c.Adding())
		size := int64(n) * v.part(c.partitionID).size
		copies, bytes = copies+n, bytes+size
		if short && i >= mostNamed {
			continue
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", c.partitionID, term.IDText(c.From), term.IDText(c.To), cmp.Or(map[bool]string{true: "nothing"}[n == 0], term.SizeText(size)))
	}
	if err := w.Flush(); err != nil {
		return err
	}
	if more := len(plan) - mostNamed; short && more > 0 {
		fmt.Fprintf(o.out, "and %d more; --dry-run prints all\n", more)
	}
	_, err := fmt.Fprintf(o.out, "plan: reassign %s, copy %s, %s\n",
		term.Plural(len(plan), "partition"), term.Plural(copies, "replica"), term.SizeText(bytes))
	return err
}
