package segment

import (
	"errors"
	"syscall"

	"chronik/wal/vfs"
)

// store writes and settles a round. An append that finds no room becomes nil, and gets its error.
func (s *Segments) store(as []SegmentAppend, round []*appending, errs []error, hurry bool) error {
	write := func(part []int) error {
		return vfs.WriteAll(s.fs, len(part), hurry, func(k int) error {
			i := part[k]
			err := round[i].write(s.fs, &as[i])
			if errors.Is(err, syscall.ENOSPC) {
				round[i], errs[i] = nil, err
				return nil
			}
			return err
		})
	}
	// The device is mostly idle during syncs, so pieces of copies that need none are written meanwhile.
	var synced, deferred []int
	for i, x := range round {
		switch {
		case x == nil:
		case hurry && x.file() == "":
			deferred = append(deferred, i)
		default:
			synced = append(synced, i)
		}
	}
	if err := write(synced); err != nil {
		return err
	}
	if len(deferred) == 0 {
		return s.settle(round, synced, errs, hurry)
	}
	err := vfs.WriteAll(s.fs, 2, true, func(task int) error {
		if task == 0 {
			return s.settle(round, synced, errs, hurry)
		}
		return write(deferred)
	})
	if err != nil {
		return err
	}
	return s.settle(round, deferred, errs, hurry)
}
