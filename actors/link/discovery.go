package link

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// discovery makes the mirrors follow the source's topics, partition counts, configs and leader epochs.
type discovery struct {
	r        *runner
	periodic job
	rounds   queue
	// cursor is the name of the last mirror whose configs were read in full. Each periodic round reads the next configBatch
	// mirrors.
	cursor string
	// interrupts has a callback for each unfinished call of createMirrors, oldest first.
	interrupts []func()
	// missingSince has, by storage id, the Image.NextGroup at which a mirror's source topic went missing. Confirming the
	// deletion may take many rounds.
	missingSince map[kafka.TopicID]wal.GroupID

	found   map[string]*sourceTopic // by the latest successful round; nil before
	leftOut []string
	err     error // of the latest round
}

func (d *discovery) tick() {
	interval := 3 * time.Second
	if len(d.r.moving.in(cluster.Fenced)) > 0 { // a switchover waits for this
		interval = idleTick
	}
	d.periodic.every(d.r.host, d.r.interval(interval), func(done func()) { d.run(false, func(error) { done() }) })
}

// run queues a discovery round. Rounds run one at a time.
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

// createMirrors copies the ACLs of topics and then creates their mirrors. It runs between rounds, since each round
// replaces the topics of PrepareMirrors. If the runner closes first, interrupted is called instead of done.
func (d *discovery) createMirrors(found []*sourceTopic, done func(error), interrupted func()) {
	d.interrupts = append(d.interrupts, interrupted)
	d.rounds.add(func(release func()) {
		finish := d.r.syncs.unlessClosed(func(err error) {
			d.interrupts = d.interrupts[1:]
			release()
			done(err)
		})
		// An earlier round may have created some of the mirrors.
		absent := slices.DeleteFunc(slices.Clone(found), func(s *sourceTopic) bool { return d.r.image().Topics[s.Name] != nil })
		sequence(finish,
			func(next func(error)) { inheritBeforeMirrors(d.r, absent, next) },
			func(next func(error)) { d.copyACLs(absent, next) },
			func(next func(error)) { d.follow(found, next) })
	})
}

func (d *discovery) close() {
	for _, interrupt := range d.interrupts {
		interrupt()
	}
	d.interrupts = nil
}

func (d *discovery) round(allConfigs bool, done func(error)) {
	r := d.r
	survey(r.host, r.client, r.link, func(found []*sourceTopic, leftOut []string, err error) {
		if err != nil {
			done(err)
			return
		}
		sequence(done,
			func(next func(error)) { followDeletions(r, found, next) },
			func(next func(error)) { d.readConfigs(found, allConfigs, next) },
			func(next func(error)) { inheritBeforeMirrors(d.r, found, next) },
			func(next func(error)) { d.copyACLs(found, next) },
			func(next func(error)) { d.follow(found, next) },
			func(next func(error)) {
				rejoin(r, found, func(err error) {
					d.found, d.leftOut = byName(found), leftOut
					next(err)
				})
			},
			func(next func(error)) { pruneOrphans(r, next) })
	})
}

func (d *discovery) readConfigs(found []*sourceTopic, all bool, done func(error)) {
	r, mapper := d.r, newConfigMapper(d.r.node.Config(), d.r.link)
	due, watched := d.due(found, all)
	compare := func(s *sourceTopic, got *kmsg.DescribeConfigsResponseResource) {
		if t := r.image().Topics[s.Name]; got.ErrorCode != 0 || (t != nil && mapper.differs(t, got.Configs)) {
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
			s.err = errOnlyAtSource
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

// copyACLs copies the ACLs of new topics before their mirrors are created. A topic that would be exposed because the copy
// failed waits for the next round.
func (d *discovery) copyACLs(found []*sourceTopic, done func(error)) {
	upcoming := byName(slices.DeleteFunc(slices.Clone(found), func(s *sourceTopic) bool { return !s.needsMirror() }))
	d.r.syncs.syncer.PrepareMirrors(slices.Sorted(maps.Keys(upcoming)), func(held []string, cause error) {
		for _, name := range held {
			upcoming[name].Configs = nil
			upcoming[name].err = fmt.Errorf("cannot copy the topic's ACLs: %w", cause)
		}
		d.r.syncs.unlessClosed(done)(nil)
	})
}

// follow creates the missing mirrors, and updates existing ones to match the source's topics.
func (d *discovery) follow(found []*sourceTopic, done func(error)) {
	diverged := map[string]*cluster.Mirror{} // latest diverged topic by original name, in case rejoin could not create its mirror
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

// problem returns the reason why a read-only topic does not follow the source, or nil.
func (d *discovery) problem(t *cluster.Topic) error {
	switch s := d.found[t.Name]; {
	case d.found == nil:
		return nil
	case s == nil:
		return errGone
	default:
		return s.err
	}
}

// skipped returns the selected topics that an error keeps from being mirrored, sorted by name.
func (d *discovery) skipped() []*sourceTopic {
	return skippedOf(d.r.image(), d.r.link, slices.SortedFunc(maps.Values(d.found), compareNames))
}

func skippedOf(im *cluster.Image, l *cluster.ClusterLink, found []*sourceTopic) []*sourceTopic {
	return slices.DeleteFunc(slices.Clone(found), func(s *sourceTopic) bool {
		t := im.Topics[s.Name]
		return s.err == nil || (t != nil && t.Mirror.ReadOnly() && !t.Mirror.IsOrphan() && t.Mirror.Link == l.Name)
	})
}

func compareNames(a, b *sourceTopic) int { return strings.Compare(a.Name, b.Name) }

var errOnlyAtSource = errors.New("the topic exists only at the source, and a passive link creates no mirrors")

var errGone = errors.New("the source no longer has the topic, or the link's user lacks Describe on it")

var errOvercompacted = &advisedError{"the source has turned compaction off, and may keep records that were compacted here",
	remedy.Advise("run `link verify`, then keep the mirror with %s, or %s", remedy.ResumeLink.With(), remedy.Recopy(""))}
