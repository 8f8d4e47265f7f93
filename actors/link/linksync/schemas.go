package linksync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"chronik/actors/link/checklist"
	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

const (
	// Every recheckInterval, up to recheckedSubjects subjects are imported even if their digests match, because the registry
	// API cannot list configs in bulk.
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
	surplus      surplus
	cursor       string // the subject that was last rechecked
	recheckAt    time.Duration
	hidden       int      // subjects that a Chronik source does not show
	kept         []string // contexts with a config of their own
	modesChecked bool
	raised       bool // raiseIDs has succeeded since the source last answered
}

func newSchemaSync(scope *scope) *schemaSync {
	s := &schemaSync{registries: registries{scope: scope}, imported: map[string][2]uint64{}, failures: map[string]schemaclient.Failure{},
		surplus: surplus{}}
	s.passes.pass = s.pass
	return s
}

func (s *schemaSync) enabled() bool { return s.Link.Chronik || s.Link.Registry != nil }

func (s *schemaSync) close() {
	s.worker.stop()
	s.endpoint.Close()
}

// final runs the last pass before a promotion. It skips the periodic rechecks.
func (s *schemaSync) final(done func(Result)) {
	s.finals++
	s.run(func(r Result) {
		s.finals--
		done(r)
	})
}

// run runs a pass, and adds checklist items for everything that this or an earlier pass could not copy.
func (s *schemaSync) run(done func(Result)) {
	s.passes.run(func(r Result) {
		r.Items = slices.Clone(r.Items) // callers share the result
		var configs []string
		for _, subject := range slices.Sorted(maps.Keys(s.failures)) {
			f := s.failures[subject]
			if !lacksVersions(f) {
				configs = append(configs, fmt.Sprintf("%q (%s)", subject, f.Error))
				continue
			}
			item := subjectItem(f)
			if _, name := schemaapi.SplitSubject(subject); name != schemaapi.TopicOf(subject) { // otherwise any topic may use it
				item = item.On(schemaapi.TopicOf(subject))
			}
			r.Items.Add(item)
			r.RefusedSubjects = append(r.RefusedSubjects, subject)
			r.Refusal = cmp.Or(r.Refusal, errors.New(item.Problem))
		}
		r.Items.AddIfAny(checklist.SchemaConfigs, configs)
		r.Items.AddIfAny(checklist.LocalSchemas, s.surplus.details())
		r.Items.AddIfAny(checklist.LocalSchemaConfigs, s.kept)
		if s.hidden > 0 {
			item := checklist.HiddenSubjects.Item()
			item.Problem += fmt.Sprintf(" (%d)", s.hidden)
			r.Items.Add(item)
		}
		done(r)
	})
}

func subjectItem(f schemaclient.Failure) checklist.Item {
	if f.Unlisted {
		return checklist.Subject.Of(f.Subject, "cannot read subject %q (%s)", f.Subject, f.Error).
			Advise("check the link's rights in the source's registry")
	}
	return checklist.Subject.Of(f.Subject, "cannot import version %d of %q (%s)", f.Version, f.Subject, f.Error).
		Advise("records that use it could not be decoded here; if this cluster has another schema in its place, keep that, " +
			"since records may need it, and see `chronik-server help cluster-links`")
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
			done(Result{}) // its release has no registry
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

// importChanged imports the subjects that differ, have failed, or are due for a recheck. It runs in the worker.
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
	job := schemaclient.Import{From: from, To: to, Keep: s.administeredHere(theirs, live), Skip: func(subject string) bool {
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
	}}
	report, err := job.Run(ctx)
	if err == nil && s.worker.outage == nil {
		report = s.resolveConflicts(ctx, job, report)
	}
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
	s.surplus.update(ctx, job, visited, live, theirs, ours, s.ofMirror)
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

func (s *schemaSync) ofMirror(subject string) bool {
	t := s.image().Topics[schemaapi.TopicOf(subject)]
	return t != nil && t.Mirror.Copying() && t.Mirror.Link == s.Link.Name
}

func isContext(scope string) bool {
	_, name := schemaapi.SplitSubject(scope)
	return name == ""
}

// administeredHere returns a filter for the subjects of local and promoted topics, whose settings an import must keep. If such
// subjects exist, or live ones that the source lacks, it also matches contexts, since subjects inherit their configs.
func (s *schemaSync) administeredHere(theirs catalog, live []string) func(scope string) bool {
	local := func(subject string) bool {
		t := s.image().Topics[schemaapi.TopicOf(subject)]
		return t != nil && !t.Mirror.ReadOnly()
	}
	shared := false
	for _, subject := range live {
		own := theirs[subject] == 0 && s.image().Topics[schemaapi.TopicOf(subject)] == nil && schemaclient.HomeSubject(subject) == subject
		shared = shared || local(subject) || own
	}
	return func(scope string) bool {
		if isContext(scope) {
			return shared
		}
		return local(scope)
	}
}
