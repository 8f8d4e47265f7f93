package restorepoint

import (
	"context"
	"errors"
	"hash/fnv"
	"slices"

	"chronik/actors/objectstore"
	"chronik/wal/remote"
	"chronik/wal/tier"
)

// fingerprint stands in for a key, to save memory. In a sweep, a collision only keeps an object longer. An
// Inventory of five million objects overlooks one in 10^12 missing ones.
func fingerprint(key string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(key)) // it never fails
	return h.Sum64()
}

// pageContent holds the keys under a page, at any depth.
type pageContent struct {
	base, next int64
	// inside has the sorted fingerprints of the keys within the page's directory and offsets. Few other keys are
	// within both, so 32 bits suffice.
	inside  []uint32
	outside []string
}

func (c *pageContent) covers(k tier.Key) bool { return c.base <= k.Base && k.Next <= c.next }

func readPageContent(ctx context.Context, s objectstore.Store, page remote.Object) (*pageContent, error) {
	root, _ := tier.ParseKey(page.Key)
	c := &pageContent{base: page.Base, next: page.Next}
	for queue := []remote.Object{page}; len(queue) > 0; queue = queue[1:] {
		rows, err := ReadPage(ctx, s, queue[0])
		// A non-empty Store may still be the URL of this prefix. If it is another prefix, ErrNotFound is expected.
		if err != nil && (queue[0].Store == "" || !errors.Is(err, objectstore.ErrNotFound)) {
			return nil, err
		}
		for _, o := range rows {
			if k, ok := tier.ParseKey(o.Key); ok && k.Dir == root.Dir && c.covers(k) {
				c.inside = append(c.inside, uint32(fingerprint(o.Key)))
			} else {
				c.outside = append(c.outside, o.Key)
			}
			if o.IsPage() {
				queue = append(queue, o)
			}
		}
	}
	slices.Sort(c.inside)
	return c, nil
}

// neededPages holds the pages that restore points name, by directory.
type neededPages map[tier.Dir][]*pageContent

func (p neededPages) has(key string) bool {
	k, ok := tier.ParseKey(key)
	hash := uint32(fingerprint(key))
	return ok && slices.ContainsFunc(p[k.Dir], func(c *pageContent) bool {
		_, found := slices.BinarySearch(c.inside, hash)
		return found && c.covers(k)
	})
}
