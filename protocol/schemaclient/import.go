package schemaclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
)

// maxOutages is how many items in a row may find a registry unavailable before an import gives up.
const maxOutages = 5

// Import copies versions with their ids and GUIDs, soft deletions and configs. It is safe to repeat, but two imports
// must not run at once. Both clients need a timeout, since modes are restored even after ctx is cancelled.
type Import struct {
	From, To *Client
	// Prefix selects subjects by name. Their references are copied too. If it is set, context and global configs are not copied.
	Prefix string
	// Skip, if set, leaves out subjects, unless others reference them.
	Skip func(subject string) bool
	// Keep, if set, reports whether the target administers a subject or context. Such a subject only receives new
	// versions, unless the import creates it. Such a context receives a config only if it has none.
	Keep func(scope string) bool
	// Context, such as ":.name:", receives the source's default context.
	Context           string
	NoConfigs, DryRun bool
	// Vacated holds the target's versions that a dry run treats as already moved aside.
	Vacated map[schemaapi.SubjectVersion]bool
	// Topics lists the topics whose subjects may have a config but no version. The API cannot list such subjects.
	Topics []string
	// Progress, if set, is called after each subject.
	Progress func(done, total int)
}

// Report counts what an import did, or would do.
type Report struct {
	Subjects  int       `json:"subjects"`
	Imported  int       `json:"imported"` // versions, like the next two
	Unchanged int       `json:"unchanged"`
	Deleted   int       `json:"soft_deleted"`
	Configs   int       `json:"configs"`
	Failures  []Failure `json:"failures"`
	// Added has the versions that Imported counts.
	Added map[schemaapi.SubjectVersion]bool `json:"-"`
	// Kept lists the contexts whose differing config was preserved because of Keep; "" is the global config.
	Kept []string `json:"-"`
}

// Failure is an item that was not copied. Version is 0 for a whole subject, a config or a mode.
type Failure struct {
	schemaapi.SubjectVersion
	Error string `json:"error"`
	// Unlisted is set if the subject's versions could not be listed.
	Unlisted bool `json:"-"`
}

// importer is the state of one import. It uses the source's subject names.
type importer struct {
	Import
	Report
	modes    importModes
	ids      idReservations
	versions map[schemaapi.SubjectVersion]error // the result for each visited version; nil if copied or identical
	order    []schemaapi.SubjectVersion         // the versions with a nil result, references first
	deleted  map[schemaapi.SubjectVersion]bool  // in the source
	listed   map[string][]int32
	outages  int
	stop     context.CancelCauseFunc
}

// Run performs the import. It returns an error only if it had to stop early; the report lists the items that failed.
func (i Import) Run(ctx context.Context) (Report, error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	m := &importer{Import: i, Report: Report{Failures: []Failure{}}, stop: stop, listed: map[string][]int32{},
		modes: importModes{i.To, map[string]schemaapi.Mode{}}, ids: idReservations{i.From, i.To, map[string]int64{}},
		versions: map[schemaapi.SubjectVersion]error{}, deleted: map[schemaapi.SubjectVersion]bool{}}
	m.Added = map[schemaapi.SubjectVersion]bool{}
	subjects, err := i.From.Subjects(ctx, i.Prefix, true)
	if err != nil {
		return m.Report, fmt.Errorf("cannot list the source's subjects: %w", err)
	}
	scopes := map[string]bool{"": true}
	for _, subject := range subjects {
		if ctx.Err() != nil {
			break
		}
		scope, _ := schemaapi.SplitSubject(subject)
		scopes[scope] = true
		if i.Skip != nil && i.Skip(subject) {
			continue
		}
		m.copySubject(ctx, subject)
		m.Subjects++
		if i.Progress != nil {
			i.Progress(m.Subjects, len(subjects))
		}
	}
	for _, v := range slices.Backward(m.order) {
		if m.deleted[v] && (m.Added[v] || !m.keeps(v.Subject)) && ctx.Err() == nil {
			m.record(ctx, v.Subject, v.Version, m.copyDeletion(ctx, v))
		}
	}
	m.copyUnlistedConfigs(ctx, subjects)
	for _, scope := range slices.Sorted(maps.Keys(scopes)) {
		if i.Prefix == "" && ctx.Err() == nil {
			m.record(ctx, scope, 0, m.copyConfig(ctx, scope))
		}
	}
	return m.Report, context.Cause(ctx)
}

func (m *importer) target(subject string) string { return schemaapi.Qualify(m.Context, subject) }

func (m *importer) keeps(scope string) bool { return m.Keep != nil && m.Keep(scope) }

// record adds an item's error, if any, to the report, and stops the import if a registry is down.
func (m *importer) record(ctx context.Context, subject string, version int32, err error) {
	if err != nil && ctx.Err() == nil {
		unlisted := version == 0 && errors.As(err, new(listError)) && !Is(err, schemaapi.SubjectNotFound)
		m.Failures = append(m.Failures, Failure{SubjectVersion: schemaapi.SubjectVersion{Subject: subject, Version: version},
			Error: err.Error(), Unlisted: unlisted})
	}
	m.outages++
	if !Unavailable(err) {
		m.outages = 0
	}
	if m.outages == maxOutages { // probe both registries, since perhaps only these items fail
		m.outages = 0
		for _, c := range []*Client{m.From, m.To} {
			if _, err := c.Config(ctx, ""); Unavailable(err) {
				m.stop(err)
			}
		}
	}
}

// listError means that the source did not list a subject's versions.
type listError struct{ error }

func (e listError) Error() string { return "source: " + e.error.Error() }
func (e listError) Unwrap() error { return e.error }

// list returns all versions in the source. Not every registry marks the deleted ones, so it compares two lists.
func (m *importer) list(ctx context.Context, subject string) ([]int32, error) {
	if all, ok := m.listed[subject]; ok {
		return all, nil
	}
	all, err := m.From.Versions(ctx, subject, true)
	if err != nil {
		return nil, listError{err}
	}
	live, err := m.From.Versions(ctx, subject, false) // second, so that a new version does not look deleted
	if err != nil && !Is(err, schemaapi.SubjectNotFound) {
		return nil, listError{err}
	}
	for _, n := range all {
		if _, found := slices.BinarySearch(live, n); !found {
			m.deleted[schemaapi.SubjectVersion{Subject: subject, Version: n}] = true
		}
	}
	m.listed[subject] = all
	return all, nil
}

func (m *importer) copySubject(ctx context.Context, subject string) {
	all, err := m.list(ctx, subject)
	copied, created := false, true
	for _, n := range all {
		v := schemaapi.SubjectVersion{Subject: subject, Version: n}
		copied = m.visit(ctx, v, 0) == nil || copied
		created = created && m.Added[v]
	}
	if copied && (created || !m.keeps(subject)) { // otherwise, the target's subject may be unrelated
		err = m.copyConfig(ctx, subject)
	}
	if copied && !m.DryRun {
		err = cmp.Or(err, m.modes.claimLeftover(ctx, m.target(subject)))
	}
	if err != nil {
		m.record(ctx, subject, 0, err)
	}
	m.Failures = append(m.Failures, m.modes.restore(context.WithoutCancel(ctx))...)
}

var errCycle = errors.New("its references are circular or too deep")

// visit copies a version once.
func (m *importer) visit(ctx context.Context, v schemaapi.SubjectVersion, depth int) error {
	if err, seen := m.versions[v]; seen {
		return err
	}
	if depth > schema.MaxReferences || ctx.Err() != nil {
		return cmp.Or(ctx.Err(), errCycle)
	}
	m.versions[v] = errCycle
	err := m.copyVersion(ctx, v, depth)
	m.versions[v] = err
	m.record(ctx, v.Subject, v.Version, err)
	if err == nil {
		m.order = append(m.order, v)
	}
	return err
}

func (m *importer) copyVersion(ctx context.Context, v schemaapi.SubjectVersion, depth int) error {
	if _, err := m.list(ctx, v.Subject); err != nil {
		return err
	}
	s, err := m.From.Version(ctx, v.Subject, v.Version, true)
	if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	if s.ID <= 0 || s.Version != v.Version {
		return fmt.Errorf("the source returned version %d with id %d", s.Version, s.ID)
	}
	scope, _ := schemaapi.SplitSubject(v.Subject)
	if !m.DryRun {
		if err := m.ids.reserve(ctx, scope, m.target(scope), s.ID); err != nil {
			return err
		}
	}
	for _, ref := range s.References {
		to := schemaapi.SubjectVersion{Subject: schemaapi.Qualify(scope, ref.Subject), Version: ref.Version}
		if m.target(to.Subject) != schemaapi.Qualify(m.target(scope), ref.Subject) {
			return fmt.Errorf("reference %q names the default context, so that cannot be imported into another", ref.Name)
		}
		if m.visit(ctx, to, depth+1) != nil {
			return fmt.Errorf("it references version %d of subject %q, which was not imported", to.Version, to.Subject)
		}
	}
	s.Subject, s.Deleted = m.target(v.Subject), false
	switch have, err := m.To.Version(ctx, s.Subject, s.Version, true); {
	case isAbsent(err), m.DryRun && m.Vacated[v]:
		err = m.add(ctx, s)
		if err == nil {
			m.Added[v] = true
		}
		return err
	case err != nil:
		return err
	case have.ID != s.ID:
		return fmt.Errorf("this version has id %d in the source, but %d in the target; import into another context", s.ID, have.ID)
	default:
		if err := m.checkSame(ctx, s, have); err != nil { // checked first: deleting, as advised below, is safe only if they match
			return err
		}
		if have.Deleted && !m.deleted[v] && !m.keeps(v.Subject) {
			return errors.New("this version is soft-deleted in the target only; delete it permanently there to import it again")
		}
	}
	m.Unchanged++
	return nil
}

// checkSame returns an error unless two schemas with the same id have the same definition and GUID.
func (m *importer) checkSame(ctx context.Context, want, have schemaapi.Schema) error {
	if !want.Equal(have.Definition) {
		a, err1 := m.To.Parse(ctx, want)
		b, err2 := m.To.Parse(ctx, have)
		if err := cmp.Or(err1, err2); Unavailable(err) {
			return err
		} else if err != nil || !a.Canonical().Equal(b.Canonical()) {
			return fmt.Errorf("id %d names another schema in the target; import into another context", want.ID)
		}
	}
	if want.GUID != "" && have.GUID != "" && !strings.EqualFold(want.GUID, have.GUID) {
		return fmt.Errorf("id %d has another GUID in the target; import into another context", want.ID)
	}
	return nil
}

func (m *importer) add(ctx context.Context, s schemaapi.Schema) error {
	scope, _ := schemaapi.SplitSubject(s.Subject)
	have, err := m.To.ByID(ctx, scope, s.ID)
	if err == nil {
		err = m.checkSame(ctx, s, have)
	}
	if err != nil && !Is(err, schemaapi.SchemaNotFound) {
		return err
	}
	if !m.DryRun {
		if err := m.modes.open(ctx, s.Subject); err != nil {
			return err
		}
		if err := m.To.Do(ctx, "POST", versionPath(s.Subject, 0), s, &have); err != nil {
			return err
		}
		if have.ID != s.ID {
			return fmt.Errorf("the target gave it id %d instead of %d", have.ID, s.ID)
		}
	}
	m.Imported++
	return nil
}

func (m *importer) copyDeletion(ctx context.Context, v schemaapi.SubjectVersion) error {
	have, err := m.To.Version(ctx, m.target(v.Subject), v.Version, true)
	switch {
	case m.DryRun && Is(err, schemaapi.SubjectNotFound, schemaapi.VersionNotFound):
		err = nil
	case err != nil || have.Deleted:
		return err
	case !m.DryRun:
		_, err = m.To.Delete(ctx, have.Subject, v.Version, false)
	}
	if err == nil {
		m.Deleted++
	} else if !Is(err, schemaapi.VersionSoftDeleted) {
		return fmt.Errorf("cannot soft-delete it: %w", err)
	}
	return nil
}

// copyUnlistedConfigs copies the configs of subjects without versions, guessing their names from Topics and Prefix.
// listed holds the source's other subjects, sorted.
func (m *importer) copyUnlistedConfigs(ctx context.Context, listed []string) {
	names := map[string]bool{m.Prefix: true}
	for _, topic := range m.Topics {
		names[topic+"-key"], names[topic+"-value"] = true, true
	}
	delete(names, "")
	if m.NoConfigs || len(names) == 0 {
		return
	}
	// A registry may answer with its global config for any subject.
	unset, _ := m.From.OwnConfig(ctx, "chronik-import-no-such-subject")
	for _, subject := range slices.Sorted(maps.Keys(names)) {
		_, name := schemaapi.SplitSubject(subject)
		if _, found := slices.BinarySearch(listed, subject); found || name == "" || !strings.HasPrefix(subject, m.Prefix) || ctx.Err() != nil {
			continue
		}
		config, err := m.From.OwnConfig(ctx, subject)
		if !Unavailable(err) && (err != nil || includes(unset, config)) { // the name is a guess, so a refusal is no failure
			continue
		}
		if err == nil {
			_, err = m.To.Versions(ctx, m.target(subject), true) // a target subject with versions is unrelated
		}
		if Is(err, schemaapi.SubjectNotFound) {
			err = m.copyConfig(ctx, subject)
		}
		m.record(ctx, subject, 0, err)
	}
}

func (m *importer) copyConfig(ctx context.Context, scope string) error {
	if m.NoConfigs {
		return nil
	}
	want, err := m.From.OwnConfig(ctx, scope)
	if err != nil {
		return fmt.Errorf("cannot read the source's config: %w", err)
	}
	var unsupported error
	if want.Alias != "" || want.ValidateFields {
		unsupported = errors.New("the configs alias and validateFields are not supported, and were left out")
	}
	want.Level = cmp.Or(want.Level, want.Compatibility)
	want.Compatibility = ""
	want.Alias = ""
	want.ValidateFields = false
	if want == (schemaapi.Config{}) {
		return unsupported
	}
	have, err := m.To.OwnConfig(ctx, m.target(scope))
	if err == nil && includes(have, want) {
		return unsupported
	}
	if err == nil && have != (schemaapi.Config{}) && m.keeps(scope) {
		m.Kept = append(m.Kept, scope)
		return nil
	}
	if err == nil && !m.DryRun {
		err = m.To.SetConfig(ctx, m.target(scope), want)
	}
	if err != nil {
		return fmt.Errorf("cannot copy the config: %w", err)
	}
	m.Configs++
	return unsupported
}

// includes reports whether a config has every field that another one sets.
func includes(have, want schemaapi.Config) bool {
	a, b := reflect.ValueOf(have), reflect.ValueOf(want)
	for i := range b.NumField() {
		if !b.Field(i).IsZero() && !reflect.DeepEqual(a.Field(i).Interface(), b.Field(i).Interface()) {
			return false
		}
	}
	return true
}
