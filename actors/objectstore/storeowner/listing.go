package storeowner

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"chronik/actors/cluster"
	"chronik/actors/objectstore"
)

// The kinds of entries.
const (
	claimEntry = objectstore.ClaimKind // a cluster.Claim
	copyEntry  = "copy"                // the notice of a fenced copy: the owner's epoch that it has seen, and Fence.Copy
)

// entry is an object of the fence: owner/CLUSTER_ID/KIND-EPOCH-TOKEN. All information is in the key; the content is ignored.
type entry struct {
	kind string
	cluster.Claim
}

func (e entry) name() string { return fmt.Sprintf("%s-%020d-%s", e.kind, e.Epoch, e.Token) }

// parseEntry accepts exactly what entry.name returns.
func parseEntry(name string) (entry, bool) {
	kind, rest, _ := strings.Cut(name, "-")
	number, token, _ := strings.Cut(rest, "-")
	epoch, err := strconv.ParseUint(number, 10, 62)
	e := entry{kind, cluster.Claim{Epoch: epoch, Token: token}}
	return e, err == nil && (kind == claimEntry || kind == copyEntry) && e.name() == name
}

// ownerDir is the directory that all copies of a cluster share.
type ownerDir struct {
	store   objectstore.Store
	cluster string
}

func (d ownerDir) prefix() string { return objectstore.OwnerDir + d.cluster + "/" }

func (d ownerDir) list(ctx context.Context) (l listing, err error) {
	err = objectstore.Walk(ctx, d.store, d.prefix(), func(o objectstore.Object) error {
		if e, ok := parseEntry(strings.TrimPrefix(o.Key, d.prefix())); ok {
			l = append(l, e)
		}
		return nil
	})
	return l, err
}

func (d ownerDir) put(ctx context.Context, e entry) error {
	const text = "Chronik tells copies of a cluster apart by this object. Do not delete it.\n"
	return d.store.Put(ctx, d.prefix()+e.name(), int64(len(text)), strings.NewReader(text))
}

func (d ownerDir) remove(ctx context.Context, l listing) error {
	for _, e := range l {
		if err := d.store.Delete(ctx, d.prefix()+e.name()); err != nil {
			return err
		}
	}
	return nil
}

// listing is the content of an ownerDir.
type listing []entry

// epochs returns the highest epochs among a cluster's own claims and among the valid ones of other copies; 0 if there
// are none. If f is older than the listing, one of the cluster's own claims may be mistaken for a rival's.
func (l listing) epochs(f cluster.Fence) (own, rival uint64) {
	for _, e := range l {
		switch {
		case e.kind != claimEntry || e.Epoch < f.Floor:
		case slices.Contains(f.Claims, e.Claim):
			own = max(own, e.Epoch)
		default:
			rival = max(rival, e.Epoch)
		}
	}
	return own, rival
}

func (l listing) filter(keep func(entry) bool) listing {
	return slices.DeleteFunc(slices.Clone(l), func(e entry) bool { return !keep(e) })
}

// hasCopies reports whether a fenced copy has announced itself since the last takeover.
func (l listing) hasCopies(f cluster.Fence) bool {
	return slices.ContainsFunc(l, func(e entry) bool { return e.kind == copyEntry && e.Epoch >= f.TakenAt })
}

// obsolete returns the entries that the owner may delete once its claim with epoch own is listed: earlier claims, and
// notices from before the last takeover.
func (l listing) obsolete(f cluster.Fence, own uint64) listing {
	return l.filter(func(e entry) bool {
		return (e.kind == claimEntry && e.Epoch < own) || (e.kind == copyEntry && e.Epoch < f.TakenAt)
	})
}
