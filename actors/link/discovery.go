package link

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/health/remedy"
	"chronik/actors/message"
)

// discovery makes the mirrors follow the source's topics, partition counts, configs and leader epochs.
type discovery struct {
	r        *runner
	periodic job
	rounds   queue
	// cursor is the last mirror whose configs were all read. A periodic round reads one batch.
	cursor string

	found map[string]*sourceTopic // by the latest successful round; nil before
	err   error                   // of the latest round
}

func (d *discovery) tick() {
	interval := 3 * time.Second
	if len(d.r.moving.in(cluster.Fenced)) > 0 { // a switchover waits for this
		interval = idleTick
	}
	d.periodic.every(d.r.host, d.r.interval(interval), func(done func()) { d.run(false, func(error) { done() }) })
}

// run begins a round after those under way.
func (d *discovery) run(allConfigs bool, done func(error)) {
	d.rounds.add(func(next func()) {
		d.round(allConfigs, func(err error) {
			d.err = err
			d.r.version++
			next()
			done(err)
		})
	})
}

func (d *discovery) round(allConfigs bool, done func(error)) {
	r := d.r
	survey(r.host, r.client, r.link, func(found []*sourceTopic, err error) {
		if err != nil {
			done(err)
			return
		}
		sequence(done,
			func(next func(error)) { d.readConfigs(found, allConfigs, next) },
			func(next func(error)) { d.follow(found, next) },
			func(next func(error)) {
				d.found = byName(found)
				rejoin(r, found, next)
			})
	})
}

func (d *discovery) readConfigs(found []*sourceTopic, all bool, done func(error)) {
	r, mapper := d.r, newConfigMapper(d.r.node.Config(), d.r.link)
	due, watched := d.due(found, all)
	compare := func(s *sourceTopic, got *kmsg.DescribeConfigsResponseResource) {
		if t := r.image().Topics[s.Name]; got.ErrorCode != 0 || t != nil && mapper.differs(t, got.Configs) {
			due = append(due, s)
		}
	}
	sequence(done,
		func(next func(error)) { describeConfigs(r.client, watched, watchedConfigs, compare, next) },
		func(next func(error)) { readConfigs(r.client, mapper, due, next) })
}

// due returns the topics whose configs this round reads in full, and the other mirrors.
func (d *discovery) due(found []*sourceTopic, all bool) (due, watched []*sourceTopic) {
	after, room := d.cursor, configBatch
	for _, s := range found {
		old := d.found[s.Name]
		if old != nil {
			s.omitted = old.omitted
		}
		switch {
		case s.err != nil || s.relation == promoted:
		case s.relation == missing && d.r.link.Passive:
			s.err = errors.New("the topic exists only at the source, and a passive link creates no mirrors")
		case s.relation == shared && d.r.link.Passive && len(d.r.linked) == 0:
		case s.relation != mirrored || all || old == nil || old.err != nil:
			due = append(due, s)
		case s.Name > after && room > 0:
			due, d.cursor = append(due, s), s.Name
			room--
		default:
			watched = append(watched, s)
		}
	}
	if room > 0 {
		d.cursor = ""
	}
	return due, watched
}

func (d *discovery) follow(found []*sourceTopic, done func(error)) {
	diverged := map[string]*cluster.Mirror{} // the latest, for a mirror that rejoin could not create
	for _, t := range d.r.all {
		if m := t.Mirror; m.DivergedFrom != "" && (diverged[m.DivergedFrom] == nil || diverged[m.DivergedFrom].Attempt < m.Attempt) {
			diverged[m.DivergedFrom] = m
		}
	}
	for _, s := range found {
		if m := diverged[s.Name]; m != nil && s.relation == missing && s.ID == m.SourceID {
			s.Replaces = m.Cutover
		}
	}
	c := d.r.named(&message.AlterLink{Follow: changes(d.r.image(), found)})
	if len(c.Follow) == 0 {
		done(nil)
		return
	}
	d.r.follow(c, false, func(results []message.TopicResult, err error) {
		noteResults(found, results)
		done(err)
	})
}

// problem says why a read-only topic does not follow the source, if so.
func (d *discovery) problem(t *cluster.Topic) error {
	switch s := d.found[t.Name]; {
	case t.Mirror.Overcompacted:
		return errOvercompacted
	case d.found == nil:
		return nil
	case s == nil:
		return errGone
	default:
		return s.err
	}
}

// unmirrored returns the first topic whose mirror could not be created, or nil.
func (d *discovery) unmirrored() (first *sourceTopic) {
	for _, s := range d.found {
		if s.relation == missing && s.err != nil && !d.r.link.Passive && (first == nil || s.Name < first.Name) {
			first = s
		}
	}
	return first
}

var errGone = errors.New("the source no longer has the topic, or the link's user lacks Describe on it")

var errOvercompacted = errors.New("the source has turned compaction off, and may keep records that were compacted here; " +
	"run `link verify`, then keep the mirror with " + remedy.ResumeLink.With().String() + ", or " + remedy.Recopy("").Text)
