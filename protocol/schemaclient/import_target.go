package schemaclient

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"chronik/protocol/schemaapi"
)

// importModes puts individual subjects in IMPORT mode, so that all others keep accepting new versions.
type importModes struct {
	registry *Client
	previous map[string]schemaapi.Mode // the subject-level modes to restore; "" if inherited
}

// open puts a subject in IMPORT mode until restore is called, unless it is already in that mode.
func (m importModes) open(ctx context.Context, subject string) error {
	if _, ok := m.previous[subject]; ok {
		return nil
	}
	switch mode, err := m.registry.Mode(ctx, subject); {
	case err != nil || mode == schemaapi.Import:
		return err
	case mode != schemaapi.ReadWrite:
		return fmt.Errorf("the target's subject is in mode %s; set it to READWRITE or IMPORT", mode)
	}
	own, err := m.registry.OwnMode(ctx, subject)
	if err != nil {
		return err
	}
	// A cancelled request could still take effect after restore, so this one ignores cancellation.
	err = m.registry.SetMode(context.WithoutCancel(ctx), subject, schemaapi.Import, true)
	if err == nil || Unavailable(err) {
		m.previous[subject] = own
	}
	return err
}

// claimLeftover makes restore also remove an IMPORT mode that a killed import left on the subject.
func (m importModes) claimLeftover(ctx context.Context, subject string) error {
	if _, ok := m.previous[subject]; ok {
		return nil
	}
	own, err := m.registry.OwnMode(ctx, subject)
	if own == schemaapi.Import {
		m.previous[subject] = ""
	}
	return err
}

func (m importModes) restore(ctx context.Context) (failures []Failure) {
	for _, subject := range slices.Sorted(maps.Keys(m.previous)) {
		var err error
		if mode := m.previous[subject]; mode == "" {
			err = m.registry.DeleteMode(ctx, subject)
		} else {
			err = m.registry.SetMode(ctx, subject, mode, false)
		}
		if err != nil {
			failures = append(failures, Failure{SubjectVersion: schemaapi.SubjectVersion{Subject: subject},
				Error: fmt.Sprintf("it may still be in mode IMPORT: %v; repeat the import", err)})
		}
	}
	clear(m.previous)
	return failures
}

// idReservations keep the target from assigning ids that the source has used. Records may carry even ids whose schemas
// were deleted or cannot be imported.
type idReservations struct {
	from, to *Client
	next     map[string]int64 // by the source's context
}

// reserve raises the target's next id above id and, on the first call for a context, above the highest id that the source reports.
func (r idReservations) reserve(ctx context.Context, source, target string, id int32) error {
	if int64(id) < r.next[source] {
		return nil
	}
	next := int64(id) + 1
	if r.next[source] == 0 {
		// Chronik answers the first request, Confluent's registry the second, and some registries neither.
		counter, _ := get[schemaapi.NextID](ctx, r.from, "%s/schemas/next-id", inContext(source))
		used, _ := get[struct{ MaxID int64 }](ctx, r.from, "%s/schemas/ids/%d?fetchMaxId=true", inContext(source), id)
		next = max(next, cmp.Or(counter.ID, used.MaxID+1))
	}
	err := r.to.Do(ctx, "PUT", inContext(target)+"/schemas/next-id", schemaapi.NextID{ID: min(next, math.MaxInt32)}, nil)
	if err != nil && !Is(err, schemaapi.RouteNotFound, schemaapi.MethodNotAllowed) {
		return fmt.Errorf("cannot reserve the source's ids: %w", err)
	}
	r.next[source] = next
	return nil
}
