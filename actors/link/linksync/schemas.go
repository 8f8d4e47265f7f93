package linksync

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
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
	// idMargin exceeds the schemas that a source can have registered since the last pass.
	idMargin = 100_000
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
		var configs, versions []string
		for subject, f := range s.failures {
			if _, promoted := promoting[schemaapi.TopicOf(subject)]; f.Version == 0 {
				configs = append(configs, fmt.Sprintf("%q (%s)", subject, f.Error))
			} else if promoted || promoting == nil {
				versions = append(versions, fmt.Sprintf("version %d of %q (%s)", f.Version, subject, f.Error))
			}
		}
		r.note("subjects that are copied in part", configs)
		if r.Err == nil && len(versions) > 0 {
			r.Err = fmt.Errorf("cannot import %s; delete the conflicting version permanently in one of the registries", sample(versions))
		}
		done(r)
	})
}

func (s *schemaSync) pass(done func(Result)) {
	if !s.enabled() || !s.active() {
		done(Result{})
		return
	}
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
		maps.DeleteFunc(s.failures, func(subject string, _ schemaclient.Failure) bool { return theirs[subject] == 0 })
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
				done(Result{Copied: max(len(theirs)-len(s.failures), 0), Err: err})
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
		if differs || s.failures[subject].Version != 0 {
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
	var visited []string
	report, err := schemaclient.Import{From: from, To: to, Skip: func(subject string) bool {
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
	for _, f := range slices.Backward(report.Failures) { // a subject's versions come before its config
		s.failures[f.Subject] = f
	}
	return nil
}

// raiseIDs adds the margin in every context, once until the source answers again.
func (s *schemaSync) raiseIDs(done func(Result)) {
	if !s.enabled() || s.raised {
		done(Result{})
		return
	}
	s.worker.stop()
	var err error
	c := &coroutine{}
	c.start(func(ctx context.Context) {
		local := c.client(s.local, false)
		if err = endImports(ctx, local); err == nil {
			err = addMargin(ctx, local)
		}
	}, func() {
		s.raised = err == nil
		done(Result{Err: err})
	})
}

// endImports reopens the subjects that an interrupted import has left in mode IMPORT, since no pass will follow.
func endImports(ctx context.Context, registry *schemaclient.Client) error {
	subjects, err := registry.Subjects(ctx, "", true)
	for _, subject := range subjects {
		mode, err := registry.OwnMode(ctx, subject)
		if mode == schemaapi.Import {
			err = registry.DeleteMode(ctx, subject)
		}
		if err != nil {
			return err
		}
	}
	return err
}

func addMargin(ctx context.Context, registry *schemaclient.Client) error {
	var contexts []string
	if err := registry.Do(ctx, http.MethodGet, "/contexts", nil, &contexts); err != nil {
		return err
	}
	prefixes := []string{""}
	for _, name := range contexts {
		if name != "." {
			prefixes = append(prefixes, schemaclient.SubjectPath("/contexts/", name))
		}
	}
	for _, prefix := range prefixes {
		var next schemaapi.NextID
		if err := registry.Do(ctx, http.MethodGet, prefix+"/schemas/next-id", nil, &next); err != nil {
			return err
		}
		next.ID = min(next.ID+idMargin, math.MaxInt32)
		if err := registry.Do(ctx, http.MethodPut, prefix+"/schemas/next-id", next, nil); err != nil {
			return err
		}
	}
	return nil
}
