package restorepoint

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"time"

	"chronik/actors/objectstore"
)

var ledgerKey = regexp.MustCompile(`^` + CheckedDir + `([0-9]{18})-[0-9a-f]{32}$`)

// PackCheck records that a pack was read without a problem.
type PackCheck struct {
	Time time.Time `json:"Time"`
	// Modified is the pack's, so that a replaced pack counts as unchecked.
	Modified time.Time `json:"Modified"`
	// Bytes is the size of the pieces that were read. An older point may use more of the pack.
	Bytes int64 `json:"Bytes"`
}

// ledger holds the last check of each pack. Losing it only repeats work, so concurrent verifications may overwrite
// each other's entries. Each version is a new object.
type ledger struct {
	store    objectstore.Store
	checks   map[string]PackCheck // by key
	versions []string             // keys, oldest first
	sequence uint64               // of the newest version
}

func ledgerVersions(ctx context.Context, s objectstore.Store) (keys []string, err error) {
	err = objectstore.Walk(ctx, s, CheckedDir, func(o objectstore.Object) error {
		if ledgerKey.MatchString(o.Key) {
			keys = append(keys, o.Key)
		}
		return nil
	})
	return keys, err
}

// HasLedger reports whether a verification has saved its progress.
func HasLedger(ctx context.Context, s objectstore.Store) (bool, error) {
	keys, err := ledgerVersions(ctx, s)
	return len(keys) > 0, err
}

// load reads the newest version from s, without the entries of deleted packs. If that version is corrupt or archived,
// all packs count as unchecked.
func (l *ledger) load(ctx context.Context, s objectstore.Store) (err error) {
	l.checks = map[string]PackCheck{}
	l.versions, err = ledgerVersions(ctx, s)
	if err != nil || len(l.versions) == 0 {
		return err
	}
	newest := l.versions[len(l.versions)-1]
	l.sequence, _ = strconv.ParseUint(ledgerKey.FindStringSubmatch(newest)[1], 10, 64) // 18 digits always fit
	stored, err := readHashed[map[string]PackCheck](ctx, s, newest)
	if Unusable(err) {
		return nil
	} else if err != nil {
		return err
	}
	return objectstore.Walk(ctx, s, DataDir, func(o objectstore.Object) error {
		if check, ok := stored[o.Key]; ok {
			l.checks[o.Key] = check
		}
		return nil
	})
}

// save writes a new version, and deletes the older ones.
func (l *ledger) save(ctx context.Context) error {
	var w blobWriter
	w.add(l.checks)
	data := w.finish()
	l.sequence++
	key := fmt.Sprintf("%s%018d-%s", CheckedDir, l.sequence, hashOf(data)[:32])
	if err := put(ctx, l.store, key, data); err != nil {
		return err
	}
	l.versions = append(l.versions, key)
	for len(l.versions) > 1 {
		if err := l.store.Delete(ctx, l.versions[0]); err != nil {
			return err
		}
		l.versions = l.versions[1:]
	}
	return nil
}

// lastRead returns when a pack was last read, or the zero time. now describes a check at this moment.
func (l *ledger) lastRead(key string, now PackCheck) time.Time {
	last := l.checks[key]
	if !last.Modified.Equal(now.Modified) || last.Bytes < now.Bytes || last.Time.Sub(now.Time) > MaxSkew {
		return time.Time{}
	}
	return last.Time
}

// due returns the packs to read, the longest unchecked first. See Rotation.Interval.
func (l *ledger) due(packs map[string]PackCheck, interval time.Duration, spread bool) (keys []string) {
	total := int64(0)
	for _, p := range packs {
		total += p.Bytes
	}
	rounds := int64(1)
	if spread {
		rounds = min(1+total/roundBytes, maxRounds)
	}
	allowance := 2 * total / rounds // twice the average, to spread out packs that were first read together
	for _, key := range slices.SortedFunc(maps.Keys(packs), func(a, b string) int {
		return cmp.Or(l.lastRead(a, packs[a]).Compare(l.lastRead(b, packs[b])), cmp.Compare(a, b))
	}) {
		p := packs[key]
		if last := l.lastRead(key, p); interval > 0 && !last.IsZero() {
			age := int64(p.Time.Sub(last).Round(interval) / interval)
			if age < rounds || allowance <= 0 {
				break
			}
			allowance -= p.Bytes
		}
		keys = append(keys, key)
	}
	return keys
}
