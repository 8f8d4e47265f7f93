package schemaclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"chronik/protocol/schemaapi"
)

var asideMark = regexp.MustCompile(`[-._0-9]diverged(-[0-9]+)?(-key|-value)?$`)

// AsideSubject returns the subject to which conflicting versions of subject are moved. It belongs to the topic named by
// diverged, whose ACLs decide who may read it. If diverged is empty, that topic is TOPIC.diverged.
func AsideSubject(subject, diverged string) string {
	scope, name := schemaapi.SplitSubject(subject)
	topic := schemaapi.TopicOf(subject)
	return scope + cmp.Or(diverged, topic+".diverged") + strings.TrimPrefix(name, topic)
}

// HomeSubject reverses AsideSubject. It returns any other subject unchanged.
func HomeSubject(subject string) string { return asideMark.ReplaceAllString(subject, "$2") }

// Movable returns the target's versions of a subject that block an import: those that have a different schema id in the
// source, and later ones that the source lacks. It fails if they cannot be moved.
func (i Import) Movable(ctx context.Context, subject string) ([]schemaapi.Schema, error) {
	versions, err := i.writer().blocking(ctx, subject)
	if err != nil {
		return nil, err
	}
	for _, s := range versions {
		// A reference names a subject and a version, so moving the version would change the referencing schema.
		if users, err := i.To.ReferencedBy(ctx, subject, s.Version); err != nil {
			return nil, err
		} else if len(users) > 0 {
			return nil, fmt.Errorf("version %d cannot be moved aside, since schema %d references it", s.Version, users[0])
		}
	}
	return versions, nil
}

// SetAside moves the versions that Movable returned to the target's subject aside, keeping their ids. It is safe to retry.
func (i Import) SetAside(ctx context.Context, versions []schemaapi.Schema, aside string) (moved int, err error) {
	if i.DryRun {
		panic("BUG: a dry run would delete versions without copying them")
	}
	m := i.writer()
	for _, s := range versions {
		s.Subject = aside
		s.Version = 0
		s.Deleted = false
		err = cmp.Or(err, m.add(ctx, s))
	}
	if err = cmp.Or(err, m.closeModes(ctx, aside)); err != nil {
		return 0, fmt.Errorf("cannot move its versions to %q: %w", aside, err)
	}
	for _, s := range slices.Backward(versions) { // the first conflict stays until the end, so that a retry finds the rest
		if !s.Deleted {
			_, err = i.To.Delete(ctx, s.Subject, s.Version, false)
		}
		if err == nil {
			_, err = i.To.Delete(ctx, s.Subject, s.Version, true)
		}
		if err != nil {
			return moved, fmt.Errorf("version %d cannot be moved aside: %w", s.Version, err)
		}
		moved++
	}
	return moved, nil
}

// blocking returns the target's versions from the first conflict on, except for those that the source has too.
func (m *importer) blocking(ctx context.Context, subject string) (versions []schemaapi.Schema, err error) {
	numbers, err := m.To.Versions(ctx, subject, true)
	if isAbsent(err) {
		return nil, nil
	}
	for _, n := range numbers {
		have, err := m.To.Version(ctx, subject, n, true)
		if err != nil {
			return nil, err
		}
		switch want, err := m.From.Version(ctx, subject, n, true); {
		case isAbsent(err) && len(versions) == 0:
		case isAbsent(err):
			versions = append(versions, have)
		case err != nil:
			return nil, fmt.Errorf("source: %w", err)
		case want.ID != have.ID:
			if _, err := m.has(ctx, want); err != nil { // an id conflict, which moving would not resolve
				return nil, err
			}
			versions = append(versions, have)
		}
	}
	return versions, err
}

// writer returns an importer for single versions.
func (i Import) writer() *importer {
	return &importer{Import: i, modes: importModes{i.To, map[string]schemaapi.Mode{}}}
}

// has reports whether s's id exists in the target. It fails if the id belongs to a different schema there.
func (m *importer) has(ctx context.Context, s schemaapi.Schema) (bool, error) {
	scope, _ := schemaapi.SplitSubject(s.Subject)
	have, err := m.To.ByID(ctx, scope, s.ID)
	if Is(err, schemaapi.SchemaNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return true, m.checkSame(ctx, s, have)
}

// closeModes takes a subject out of IMPORT mode, even if an interrupted earlier run set that mode.
func (m *importer) closeModes(ctx context.Context, subject string) error {
	ctx = context.WithoutCancel(ctx)
	err := m.modes.claimLeftover(ctx, subject)
	for _, f := range m.modes.restore(ctx) {
		err = errors.Join(err, fmt.Errorf("subject %q: %s", f.Subject, f.Error))
	}
	return err
}

func isAbsent(err error) bool { return Is(err, schemaapi.SubjectNotFound, schemaapi.VersionNotFound) }
