package vfs

import "sync"

// How many syncs, and how many writers, run at the same time, at most. The log's syncs wait for all that the
// writers have given to the device.
const (
	maxSyncs   = 32
	maxWriters = 4
)

// parallel is implemented by file systems on which concurrent syncs are faster, since they share one commit
// of the journal.
type parallel interface{ parallelSync() }

func (OS) parallelSync() {}

// SyncAll makes several files durable, and returns the first error.
func SyncAll(fsys FS, files []File) error {
	return each(fsys, len(files), maxSyncs, func(i int) error { return files[i].Sync() })
}

// SyncDirs makes the entries of several directories durable, and returns the first error.
func SyncDirs(fsys FS, dirs []string) error {
	return each(fsys, len(dirs), maxSyncs, func(i int) error { return fsys.SyncDir(dirs[i]) })
}

// MakeDirs is MkdirAll for several directories, and returns the first error.
func MakeDirs(fsys FS, dirs []string) error {
	return each(fsys, len(dirs), maxSyncs, func(i int) error { return fsys.MkdirAll(dirs[i]) })
}

// WriteAll calls write for each of n sets of files, and returns the first error. If together is set, calls may run
// at the same time, and must share no state.
func WriteAll(fsys FS, n int, together bool, write func(i int) error) error {
	if together {
		return each(fsys, n, maxWriters, write)
	}
	return each(fsys, n, 1, write)
}

func each(fsys FS, n, atOnce int, do func(i int) error) error {
	if _, ok := unwrap(fsys).(parallel); !ok || min(n, atOnce) < 2 {
		for i := 0; i < n; i += atOnce {
			if err := inSequence(fsys, i, min(i+atOnce, n), do); err != nil {
				return err
			}
		}
		return nil
	}
	errs := make([]error, n)
	slots := make(chan struct{}, atOnce)
	var wg sync.WaitGroup
	for i := range n {
		slots <- struct{}{}
		wg.Go(func() {
			errs[i] = do(i)
			<-slots
		})
	}
	wg.Wait()
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

// inSequence makes some calls one after the other. A simulated Device takes them as concurrent.
func inSequence(fsys FS, from, to int, do func(i int) error) error {
	if f, ok := fsys.(*Faults); ok && to-from > 1 {
		if d := f.device.Load(); d != nil {
			end := d.overlap()
			defer end()
		}
	}
	for i := from; i < to; i++ {
		if err := do(i); err != nil {
			return err
		}
	}
	return nil
}
