package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"chronik/protocol/batch"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

// maxUnknownIDs is the number of unknown schema ids after which lookups stop for a topic's keys, or for its values.
// Arbitrary binary data can appear to have a different id in every record.
const maxUnknownIDs = 1000

// usedSchemas collects the schemas that a topic's records name.
type usedSchemas struct {
	client        *Client
	timeout       time.Duration
	topic, target string

	scope    *string // the topic's schema registry context; nil until read
	seen     map[schemaName]bool
	unknown  [2]int // by field
	versions []schemaapi.Schema
}

// schemaName identifies a schema, by id or GUID, as used in keys (field 0) or values (field 1).
type schemaName struct {
	field int
	id    int32
	guid  schema.GUID
}

var (
	fieldNames    = [2]string{"key", "value"}
	schemaHeaders = [2]string{schema.KeyHeader, schema.ValueHeader}
)

func (u *usedSchemas) registry() *schemaclient.Client {
	return u.client.Schemas.Registry().WithTimeout(u.timeout)
}

func (u *usedSchemas) note(ctx context.Context, r *batch.Record) error {
	for field, data := range [2][]byte{r.Key, r.Value} {
		var header []byte
		for _, h := range r.Headers {
			if h.Key == schemaHeaders[field] {
				header = h.Value
			}
		}
		f, err := schema.ParseFrame(header, data)
		name := schemaName{field, f.ID, f.GUID}
		hasSchema := err == nil && (f.ID > 0 || f.HasGUID)
		if !hasSchema || u.seen[name] || u.unknown[field] == maxUnknownIDs {
			continue
		}
		if err := u.lookUp(ctx, field, f); err != nil {
			return fmt.Errorf("cannot look up the schema of offset %d: %w", r.Offset, err)
		}
		u.seen[name] = true
	}
	return nil
}

func (u *usedSchemas) lookUp(ctx context.Context, field int, f schema.Frame) error {
	ctx, cancel := context.WithTimeout(ctx, u.timeout)
	defer cancel()
	if u.scope == nil {
		scope, err := u.client.Schemas.Context(ctx, u.topic, u.registry())
		if err != nil {
			return err
		}
		u.scope, u.seen = &scope, map[schemaName]bool{}
	}
	home := *u.scope + u.target + "-" + fieldNames[field]
	versions, err := u.registry().Locate(ctx, f, []string{home, schemaclient.AsideSubject(home, u.topic), schemaclient.AsideSubject(home, "")})
	if err != nil {
		return err
	}
	// With a record name strategy the subject is unknown, so keep all candidates except the TOPIC-key and TOPIC-value
	// subjects, which are unlikely to be the right ones.
	byRecord := slices.DeleteFunc(slices.Clone(versions), func(s schemaapi.Schema) bool {
		_, name := schemaapi.SplitSubject(s.Subject)
		return schemaapi.TopicOf(s.Subject) != name
	})
	switch {
	case len(versions) == 0:
		u.unknown[field]++
	case len(byRecord) > 0:
		u.versions = append(u.versions, byRecord...)
	default:
		u.versions = append(u.versions, versions[0])
	}
	return nil
}

func (u *usedSchemas) describe(t *RescueTopic) {
	t.Schemas = idsOf(u.versions)
	for field, n := range u.unknown {
		if n == maxUnknownIDs {
			t.warn("the search for the schemas of %ss ended after %d ids that name none", fieldNames[field], n)
		} else if n > 0 {
			t.warn("%ss seem to have schema ids (%d) that this registry lacks or hides from this user", fieldNames[field], n)
		}
	}
}

func idsOf(versions []schemaapi.Schema) []int32 {
	ids := []int32{}
	for _, s := range versions {
		ids = append(ids, s.ID)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// ExportSchemas returns the schemas of a planned topic's records, each after those that it references.
func (t *RescueTopic) ExportSchemas(ctx context.Context) ([]schemaapi.Schema, error) {
	if t.schemas == nil {
		return nil, nil
	}
	return t.schemas.registry().WithReferences(ctx, t.schemas.versions)
}

// CarrySchemas copies the schemas of the planned records to the target's registry, and records failures in each topic's
// Problem.
func (r *Rescue) CarrySchemas(ctx context.Context, plan []*RescueTopic) {
	for _, t := range plan {
		if t.Problem == "" {
			t.fail(r.carrySchemas(ctx, t, false))
		}
	}
}

func (r *Rescue) carrySchemas(ctx context.Context, t *RescueTopic, dryRun bool) error {
	if t.schemas == nil {
		return nil
	}
	added, err := schemaclient.Carry{From: t.schemas.registry(), To: r.To.Schemas.Registry().WithTimeout(r.Timeout),
		Topic: t.Target, Live: t.target.validates, DryRun: dryRun}.Run(ctx, t.schemas.versions)
	switch noRegistry := errors.Is(err, ErrNoRegistry); {
	case err != nil && !noRegistry:
		return fmt.Errorf("cannot give the target %w", err)
	case !dryRun:
	case noRegistry:
		t.warn("the target has no schema registry, so the records' schemas stay here")
	default:
		t.MissingSchemas = idsOf(added)
	}
	return nil
}
