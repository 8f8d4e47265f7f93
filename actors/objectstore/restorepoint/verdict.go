package restorepoint

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"chronik/actors/objectstore"
	"chronik/protocol/must"
)

// maxVerdictPacks bounds a verdict's size.
const maxVerdictPacks = 5000

// Verdict is the result of a failed verification. It is stored, so that it outlasts the coordinator.
type Verdict struct {
	Problem string `json:"Problem"`
	// Packs lists the packs that exist but are corrupt, which a listing cannot detect.
	Packs []string `json:"Packs,omitempty"`

	id         string
	unreadable bool
}

// Point returns the id of the point that was verified.
func (v Verdict) Point() string { return v.id }

// Verdict sums up a report that has problems.
func (r *Report) Verdict() Verdict {
	v := Verdict{id: r.ID,
		Problem: fmt.Sprintf("missing or corrupt objects: %d, such as %s", len(r.Problems), r.Problems[0].Object)}
	for _, p := range r.Problems {
		if !p.Missing && p.Affected > 0 && strings.HasPrefix(p.Object, DataDir) {
			v.Packs = append(v.Packs, p.Object)
		}
	}
	return v
}

// StoreVerdict stores the verdict of a report. Earlier findings are cleared only if the verification was thorough, that
// is, it read all data.
func StoreVerdict(ctx context.Context, s objectstore.Store, r *Report, thorough bool) error {
	old, err := loadVerdict(ctx, s, r.ID)
	switch {
	case err != nil && !errors.Is(err, objectstore.ErrNotFound):
		return err
	case len(r.Problems) > 0:
		v := r.Verdict()
		if !thorough {
			v.Packs = slices.Compact(slices.Sorted(slices.Values(append(v.Packs, old.Packs...))))
		}
		v.Packs = v.Packs[max(0, len(v.Packs)-maxVerdictPacks):]
		return put(ctx, s, CorruptDir+r.ID, must.JSON(v))
	case err == nil && thorough:
		return s.Delete(ctx, CorruptDir+r.ID)
	}
	return nil
}

func loadVerdict(ctx context.Context, s objectstore.Store, id string) (Verdict, error) {
	v := Verdict{id: id}
	b, err := s.Get(ctx, CorruptDir+id, maxManifest)
	unserved := errors.Is(err, objectstore.ErrRange) || errors.Is(err, objectstore.ErrArchived)
	if unserved || (err == nil && (json.Unmarshal(b, &v) != nil || v.Problem == "")) {
		return Verdict{id: id, Problem: "it has failed a verification", unreadable: true}, nil
	}
	return v, err
}

// Verdicts is the list of verdicts stored under a prefix.
type Verdicts []Verdict

// ReadVerdicts returns all verdicts, also of deleted points, whose packs later points may use.
func ReadVerdicts(ctx context.Context, s objectstore.Store) (all Verdicts, err error) {
	ids, err := listIDs(ctx, s, CorruptDir)
	for _, id := range ids {
		if v, err := loadVerdict(ctx, s, id); err == nil {
			all = append(all, v)
		} else if !errors.Is(err, objectstore.ErrNotFound) {
			return nil, err
		}
	}
	return all, err
}

// Reusable returns the parts that name no corrupt pack.
func (all Verdicts) Reusable(ctx context.Context, s objectstore.Store, parts []Blob) (clean []Blob, err error) {
	if len(all) == 0 {
		return parts, nil
	}
	for _, part := range parts {
		h, err := ReadPart(ctx, s, part, nil)
		if Unusable(err) {
			continue
		} else if err != nil {
			return nil, err
		}
		named := func(key string) bool { return h.Packs[key] > 0 }
		if !slices.ContainsFunc(all, func(v Verdict) bool { return v.unreadable || slices.ContainsFunc(v.Packs, named) }) {
			clean = append(clean, part)
		}
	}
	return clean, nil
}

// blame reports whether a pack that the point id wrote may be corrupt.
func (all Verdicts) blame(id string) bool {
	wrote := func(key string) bool { return strings.HasPrefix(key, DataDir+id) }
	return slices.ContainsFunc(all, func(v Verdict) bool { return (v.unreadable && v.id >= id) || slices.ContainsFunc(v.Packs, wrote) })
}

// removeObsolete deletes the verdicts whose points and packs are gone. l must have been listed after the verdicts were read.
func (all Verdicts) removeObsolete(ctx context.Context, s objectstore.Store, l *listing) error {
	listed := func(key string) bool {
		id, _, _ := strings.Cut(strings.TrimPrefix(key, DataDir), "/")
		return slices.Contains(l.blobs[id], key)
	}
	for _, v := range all {
		if !slices.Contains(l.points, v.id) && !slices.ContainsFunc(v.Packs, listed) {
			if err := s.Delete(ctx, CorruptDir+v.id); err != nil {
				return err
			}
		}
	}
	return nil
}
