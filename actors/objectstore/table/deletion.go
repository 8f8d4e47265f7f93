package table

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"chronik/actors/objectstore"
)

// maxFailures is how many deletions the store may refuse, as for locked objects, before a sweep ends.
const maxFailures = 100

// sweepJob is the part of a sweep that accesses the object store, and so runs outside the actor.
type sweepJob struct {
	*directory
	*inventory
	verifiedVersion
	verified bool // a round has verified this version; if false, the sweep only reports missing files
	pins     *pins
	delay    time.Duration

	due     time.Duration // when the next file's deletion delay ends
	dropped bool          // no file of an earlier table generation is left
	claimed bool          // the job has written an ownership list, which its listing does not include
}

// sweep refreshes the inventory, and deletes the unused files whose deletion delay has passed. In a data directory, the
// files of dropped table generations have no delay. Ownership lists are deleted last.
func (d *sweepJob) sweep() error {
	err := d.objects.Admit(d.ctx, objectstore.OpPut, d.path)
	if errors.Is(err, objectstore.ErrFenced) { // another cluster owns the prefix, and may have changed the table
		*d.inventory = inventory{}
	}
	if err == nil {
		err = d.refresh()
	}
	if err != nil || !d.verified {
		return err
	}
	var deletable, lists []listedFile
	earlier := func(u listedFile) bool { return u.generation < d.table.Generation }
	for _, u := range d.unused {
		left := d.delay - (d.now() - u.since)
		due := left <= 0 || (earlier(u) && d.inDataDir()) // a drop is how an operator frees that disk
		switch {
		case !due:
			d.due = min(d.due, d.now()+min(left, maxQuiet))
		case d.isList(u.file):
			lists = append(lists, u)
		default:
			deletable = append(deletable, u)
		}
	}
	if len(deletable) > 0 {
		err = d.deleteAll(deletable)
	} else {
		d.held = nil
	}
	needsList := func(u listedFile) bool { return earlier(u) && u.version > 0 }
	if err == nil && len(lists) > 0 && !slices.ContainsFunc(d.unused, needsList) {
		err = d.deleteAll(lists)
	}
	d.dropped = d.table.Dropping && !d.earlierForeign && !d.claimed && !slices.ContainsFunc(d.unused, earlier)
	return cmp.Or(d.blocked, err)
}

// deleteAll deletes the given files unless a restore point needs them. Metadata files are deleted first, so that no
// remaining version references a deleted file.
func (d *sweepJob) deleteAll(files []listedFile) (refusal error) {
	if err := d.allowed(); err != nil {
		return err
	}
	files, err := d.unpinned(files)
	if err != nil {
		return err
	}
	gone, refusals := map[string]bool{}, 0
	defer func() { d.unused = slices.DeleteFunc(d.unused, func(u listedFile) bool { return gone[u.key] }) }()
	for _, metadata := range []bool{true, false} {
		for _, u := range files {
			if u.metadata != metadata {
				continue
			}
			if err := d.allowed(); err != nil {
				return err
			}
			switch err := d.objects.Delete(d.ctx, u.key); {
			case err == nil:
				gone[u.key], d.digest = true, ""
				d.deleted.Inc()
			case metadata, refusals == maxFailures, errors.Is(err, objectstore.ErrUnavailable):
				return err
			default:
				refusal = err
				refusals++
			}
		}
	}
	return refusal
}

// allowed returns ErrFenced if the store forbids expiry now, or if there was a takeover since the sweep began: the table may
// then have adopted another cluster's versions.
func (d *sweepJob) allowed() error {
	if d.image().Fence().Era() != d.era {
		return objectstore.ErrFenced
	}
	if err := d.objects.MayExpire(); err != nil {
		return errors.Join(objectstore.ErrFenced, err)
	}
	return nil
}
