package linksync

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

const (
	// recheckedSubjects are imported every recheckInterval although they look equal, since no route lists configs.
	recheckedSubjects = 100
	recheckInterval   = 30 * time.Second
)

// schemaSync imports the subjects that differ.
type schemaSync struct {
	registries
	passes serial
	finals int // callers that wait before a promotion
	worker *coroutine

	imported     map[string][2]uint64 // the digests at the source and here after which an import found nothing missing
	failures     map[string]schemaclient.Failure
	cursor       string // the subject that was last rechecked
	recheckAt    time.Duration
	hidden       int      // subjects that a Chronik source does not show
	kept         []string // contexts with a config of their own
	modesChecked bool
	raised       bool
}

func newSchemaSync(scope *scope) *schemaSync {
	s := &schemaSync{registries: registries{scope: scope}, imported: map[string][2]uint64{}, failures: map[string]schemaclient.Failure{}}
	s.passes.pass = s.pass
	return s
}

func (s *schemaSync) enabled() bool { return s.Link.Chronik || s.Link.Registry != nil }

func (s *schemaSync) close() {
	s.worker.stop()
	s.endpoint.Close()
}

// run reports the versions that cannot be copied. Before a promotion, only those of its topics count.
func (s *schemaSync) run(promoting Ends, done func(Result)) {
	if promoting != nil {
		s.finals++
	}
	s.passes.run(func(r Result) {
		if promoting != nil {
			s.finals--
		}
		var configs, versions, unlisted []string
		for subject, f := range s.failures {
			switch _, promoted := promoting[schemaapi.TopicOf(subject)]; {
			case !lacksVersions(f):
				configs = append(configs, fmt.Sprintf("%q (%s)", subject, f.Error))
			case !promoted && promoting != nil:
			case f.Unlisted:
				unlisted = append(unlisted, fmt.Sprintf("%q (%s)", subject, f.Error))
			default:
				versions = append(versions, fmt.Sprintf("version %d of %q (%s)", f.Version, subject, f.Error))
			}
		}
		r.note("subjects or contexts whose settings are not copied", configs)
		r.note("configs that differ from the source's are not overwritten, since local subjects inherit them", s.kept)
		if s.hidden > 0 {
			r.Notes = append(r.Notes, fmt.Sprintf("subjects that the link's user may not describe are not copied (%d); "+
				"grant it Describe on all topics at the source", s.hidden))
		}
		if r.Err == nil && len(unlisted) > 0 {
			r.Err = fmt.Errorf("cannot read subject %s; check the link's rights in the source's registry", sample(unlisted))
		}
		if r.Err == nil && len(versions) > 0 {
			r.Err = fmt.Errorf("cannot import %s; delete the conflicting version permanently in one of the registries", sample(versions))
		}
		done(r)
	})
}

func lacksVersions(f schemaclient.Failure) bool { return f.Version != 0 || f.Unlisted }

func (s *schemaSync) pass(done func(Result)) {
	switch {
	case !s.enabled() || !s.active():
		done(Result{})
	case s.Link.Registry != nil || s.finals > 0:
		s.compare(done)
	default:
		get(s.source, "/schemas/hidden-subjects", func(got schemaapi.HiddenSubjects, err error) {
			if err == nil {
				s.hidden = got.Count
			}
			s.compare(done) // which reports an outage
		})
	}
}

func (s *schemaSync) compare(done func(Result)) {
	readCatalog(s.source, 1, func(theirs catalog, err error) {
		switch {
		case unsupported(err):
			done(Result{Notes: []string{"the source's release has no schema registry"}})
			return
		case schemaclient.Is(err, schemaapi.Unauthenticated, http.StatusForbidden):
			done(Result{Err: fmt.Errorf("the source's registry: %w; check the link's registry credentials", err)})
			return
		case err != nil:
			done(Result{Err: fmt.Errorf("the source's registry: %w", err)})
			return
		}
		s.raised = false
		maps.DeleteFunc(s.imported, func(subject string, _ [2]uint64) bool { return theirs[subject] == 0 })
		maps.DeleteFunc(s.failures, func(subject string, _ schemaclient.Failure) bool {
			return theirs[subject] == 0 && !isContext(subject)
		})
		if len(theirs) == 0 {
			done(Result{})
			return
		}
		readCatalog(s.local, 2, func(ours catalog, err error) {
			if err != nil || !s.active() {
				done(Result{Err: cmp.Or(err, errInactive)})
				return
			}
			s.worker = &coroutine{}
			s.worker.start(func(ctx context.Context) { err = s.importChanged(ctx, theirs, ours) }, func() {
				s.worker = nil
				copied := len(theirs)
				for subject, f := range s.failures {
					if theirs[subject] != 0 && lacksVersions(f) {
						copied--
					}
				}
				done(Result{Copied: copied, Err: err})
			})
		})
	})
}

// importChanged runs in the worker.
func (s *schemaSync) importChanged(ctx context.Context, theirs, ours catalog) error {
	from, to := s.worker.client(s.source, true), s.worker.client(s.local, false)
	subjects, changed := slices.Sorted(maps.Keys(theirs)), map[string]bool{}
	for _, subject := range subjects {
		differs := theirs[subject] != ours[subject] && s.imported[subject] != [2]uint64{theirs[subject], ours[subject]}
		if differs || lacksVersions(s.failures[subject]) {
			changed[subject] = true
		} else if !s.modesChecked { // an interrupted import leaves a subject in mode IMPORT
			if mode, err := to.OwnMode(ctx, subject); err != nil {
				return err
			} else if mode == schemaapi.Import {
				changed[subject] = true
			}
		}
	}
	rechecks := 0
	if s.finals == 0 && s.now() >= s.recheckAt {
		rechecks, s.recheckAt = recheckedSubjects, s.now()+recheckInterval
	}
	if len(changed)+rechecks == 0 {
		return nil
	}
	if s.cursor >= subjects[len(subjects)-1] {
		s.cursor = ""
	}
	live, err := to.Subjects(ctx, "", false)
	if err != nil {
		return err
	}
	var visited []string
	report, err := schemaclient.Import{From: from, To: to, Keep: s.administeredHere(theirs, live), Skip: func(subject string) bool {
		if !s.active() {
			return true
		}
		if rechecks > 0 && s.finals == 0 && subject > s.cursor {
			s.cursor = subject
			rechecks--
		} else if !changed[subject] {
			return true
		}
		visited = append(visited, subject)
		return false
	}}.Run(ctx)
	if err == nil && len(report.Failures) > 0 {
		err = s.worker.outage
	}
	s.modesChecked = err == nil
	if err != nil {
		return err
	}
	for _, subject := range visited {
		s.imported[subject] = [2]uint64{theirs[subject], ours[subject]}
		delete(s.failures, subject)
	}
	s.kept = nil
	for _, scope := range report.Kept {
		s.kept = append(s.kept, cmp.Or(scope, "global config"))
	}
	for v := range report.Added { // ours predates the import, so it would match again after a deletion here
		delete(s.imported, v.Subject)
	}
	maps.DeleteFunc(s.failures, func(scope string, _ schemaclient.Failure) bool { return isContext(scope) })
	for _, f := range slices.Backward(report.Failures) { // a subject's versions come before its config
		s.failures[f.Subject] = f
	}
	return nil
}

func isContext(scope string) bool {
	_, name := schemaapi.SplitSubject(scope)
	return name == ""
}

// administeredHere selects the subjects of local and promoted topics. If there are any, or live subjects that
// the source lacks, it also selects the contexts, whose configs they inherit.
func (s *schemaSync) administeredHere(theirs catalog, live []string) func(scope string) bool {
	local := func(subject string) bool {
		t := s.image().Topics[schemaapi.TopicOf(subject)]
		return t != nil && !t.Mirror.ReadOnly()
	}
	shared := false
	for _, subject := range live {
		shared = shared || local(subject) || theirs[subject] == 0 && s.image().Topics[schemaapi.TopicOf(subject)] == nil
	}
	return func(scope string) bool {
		if isContext(scope) {
			return shared
		}
		return local(scope)
	}
}
