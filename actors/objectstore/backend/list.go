package backend

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"chronik/actors/objectstore"
)

var errUnordered = errors.New("the server does not list keys in order")

// lister calls visit with the objects that follow the key after, in the server's order, until visit returns false.
type lister func(ctx context.Context, prefix, after string, visit func(objectstore.Object) bool) error

// pager turns a server's listings into pages in the order of keys.
type pager struct {
	unordered atomic.Bool // the server was seen to list keys out of order
}

// list returns one page. It omits objects that other programs have stored under names that are not valid keys. It makes
// its attempts through run.
//
// Some servers, such as rclone's, list in another order than that of keys. From the first sign of that on, each page is
// selected from a complete listing. If that sign comes after the first page, earlier pages may have lacked keys, so list
// fails and the caller must start over.
func (p *pager) list(each lister, prefix, after string,
	run func(attempt func(context.Context) error) error) (page objectstore.Page, err error) {
	if err := objectstore.CheckPrefix(prefix); err != nil {
		return page, err
	}
	var incomplete bool
	err = run(func(ctx context.Context) (err error) {
		if !p.unordered.Load() {
			page, err = each.inOrder(ctx, prefix, after)
			if !errors.Is(err, errUnordered) {
				return err
			}
			p.unordered.Store(true)
			incomplete = after != ""
			if incomplete {
				return nil
			}
		}
		page, err = each.sorted(ctx, prefix, after)
		return err
	})
	if incomplete {
		err = fmt.Errorf("list %s: %w: %v; try again", prefix, objectstore.ErrUnavailable, errUnordered)
	}
	if err != nil {
		return objectstore.Page{}, err
	}
	return page, nil
}

func (each lister) inOrder(ctx context.Context, prefix, after string) (page objectstore.Page, err error) {
	seen, previous := 0, after
	ordered := true
	err = each(ctx, prefix, after, func(o objectstore.Object) bool {
		ordered, previous = o.Key > previous, o.Key
		if objectstore.CheckKey(o.Key) == nil {
			page.Objects = append(page.Objects, o)
		}
		seen++
		if seen == objectstore.PageSize {
			page.Next = o.Key
		}
		return ordered && page.Next == ""
	})
	if !ordered {
		err = errUnordered
	}
	return page, err
}

func (each lister) sorted(ctx context.Context, prefix, after string) (objectstore.Page, error) {
	var first []objectstore.Object // in order; one more than a page shows that there is another
	err := each(ctx, prefix, "", func(o objectstore.Object) bool {
		i, found := slices.BinarySearchFunc(first, o.Key, func(o objectstore.Object, key string) int {
			return strings.Compare(o.Key, key)
		})
		if !found && o.Key > after && objectstore.CheckKey(o.Key) == nil {
			first = slices.Insert(first, i, o)
			first = first[:min(len(first), objectstore.PageSize+1)]
		}
		return true
	})
	if len(first) > objectstore.PageSize {
		return objectstore.Page{Objects: first[:objectstore.PageSize], Next: first[objectstore.PageSize-1].Key}, err
	}
	return objectstore.Page{Objects: first}, err
}
