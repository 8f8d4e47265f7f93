package vfs

import (
	"io"
	"path"
	"sync"
	"sync/atomic"
	"time"
)

// Op is a kind of operation that a Fault can hit.
type Op int

// The operations. OpSync is Sync and Datasync, OpWrite is WriteAt and WriteV, OpRemove is Remove and
// RemoveAll. A fault of OpFree leaves no room.
const (
	OpOpen Op = iota
	OpCreate
	OpRead
	OpWrite
	OpAllocate
	OpTruncate
	OpSync
	OpSyncDir
	OpRename
	OpRemove
	OpLink
	OpFree
	opCount
)

// Fault is a rule for operations on files whose base name matches Name (path.Match; "" matches all). The
// first Skip matching operations pass; the next Times (0: all later ones) are hit: they are delayed by
// Delay, and, when Err is not nil, fail with it. A write that fails has written its first Short bytes.
type Fault struct {
	Op    Op
	Name  string
	Skip  int
	Times int
	Err   error
	Delay time.Duration
	Short int
}

// Faults is a file system that injects faults. It is safe for concurrent use if the inner one is.
type Faults struct {
	FS
	// Sleep is called for a Fault's Delay; without it, delays are skipped. Set it before use.
	Sleep func(time.Duration)

	device atomic.Pointer[Device]

	mu    sync.Mutex
	rules []*rule
	seen  [opCount]int
}

type rule struct {
	Fault
	matched int
}

// NewFaults wraps a file system. Without rules it changes nothing.
func NewFaults(inner FS) *Faults { return &Faults{FS: inner} }

// unwrap returns the file system below any Faults.
func unwrap(fsys FS) FS {
	if f, ok := fsys.(*Faults); ok {
		return f.FS
	}
	return fsys
}

// Add adds a rule. If several match an operation, the first one counts. remove removes the rule, and may be
// called twice.
func (f *Faults) Add(x Fault) (remove func()) {
	r := &rule{Fault: x}
	f.mu.Lock()
	f.rules = append(f.rules, r)
	f.mu.Unlock()
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		for i, have := range f.rules {
			if have == r {
				f.rules = append(f.rules[:i:i], f.rules[i+1:]...)
				return
			}
		}
	}
}

// Count returns the number of operations of a kind so far, including failed ones.
func (f *Faults) Count(op Op) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.seen[op]
}

// hit returns the fault for an operation that begins now, or the zero Fault. It waits for the fault's delay.
func (f *Faults) hit(op Op, name string) Fault {
	f.mu.Lock()
	f.seen[op]++
	var x Fault
	for _, r := range f.rules {
		if r.Op != op {
			continue
		}
		if ok, err := path.Match(r.Name, path.Base(name)); r.Name != "" && (err != nil || !ok) {
			continue
		}
		if r.matched++; r.matched > r.Skip && (r.Times == 0 || r.matched <= r.Skip+r.Times) {
			x = r.Fault
			break
		}
	}
	f.mu.Unlock()
	if x.Delay > 0 && f.Sleep != nil {
		f.Sleep(x.Delay)
	}
	return x
}

// Open implements FS.
func (f *Faults) Open(name string) (File, error) {
	if x := f.hit(OpOpen, name); x.Err != nil {
		return nil, x.Err
	}
	return f.wrap(name)(f.FS.Open(name))
}

// Create implements FS.
func (f *Faults) Create(name string) (File, error) {
	if x := f.hit(OpCreate, name); x.Err != nil {
		return nil, x.Err
	}
	return f.wrap(name)(f.FS.Create(name))
}

func (f *Faults) wrap(name string) func(File, error) (File, error) {
	return func(inner File, err error) (File, error) {
		if err != nil {
			return nil, err
		}
		return &faultyFile{File: inner, fs: f, name: name}, nil
	}
}

// Remove implements FS.
func (f *Faults) Remove(name string) error {
	if x := f.hit(OpRemove, name); x.Err != nil {
		return x.Err
	}
	return f.FS.Remove(name)
}

// RemoveAll implements FS.
func (f *Faults) RemoveAll(name string) error {
	if x := f.hit(OpRemove, name); x.Err != nil {
		return x.Err
	}
	return f.FS.RemoveAll(name)
}

// Rename implements FS; the rule's Name is matched with the new name.
func (f *Faults) Rename(from, to string) error {
	if x := f.hit(OpRename, to); x.Err != nil {
		return x.Err
	}
	return f.FS.Rename(from, to)
}

// Link implements FS; the rule's Name is matched with the new name.
func (f *Faults) Link(from, to string) error {
	if x := f.hit(OpLink, to); x.Err != nil {
		return x.Err
	}
	return f.FS.Link(from, to)
}

// SyncDir implements FS.
func (f *Faults) SyncDir(dir string) error {
	if x := f.hit(OpSyncDir, dir); x.Err != nil {
		return x.Err
	}
	if d := f.device.Load(); d != nil {
		d.writeThrough(modelPage)
	}
	return f.FS.SyncDir(dir)
}

// Free implements FS.
func (f *Faults) Free(dir string) (int64, error) {
	if x := f.hit(OpFree, dir); x.Err != nil {
		return 0, nil
	}
	return f.FS.Free(dir)
}

// Lock implements FS. No rule applies to it.
func (f *Faults) Lock(name string) (io.Closer, error) { return f.FS.Lock(name) }

// direct applies Direct to the wrapped file, so that faults still hit the result.
func (f *Faults) direct(x File, name string, align int64) File {
	y, ok := x.(*faultyFile)
	if !ok {
		return x
	}
	return &faultyFile{File: Direct(f.FS, y.File, name, align), fs: f, name: name,
		state: fileState{direct: true, reserved: y.state.reserved}}
}

type faultyFile struct {
	File
	fs    *Faults
	name  string
	state fileState
}

func (f *faultyFile) ReadAt(p []byte, off int64) (int, error) {
	if x := f.fs.hit(OpRead, f.name); x.Err != nil {
		return 0, x.Err
	}
	n, err := f.File.ReadAt(p, off)
	if m, ok := modelled(f); ok {
		m.chargeRead(off, int64(n))
	}
	return n, err
}

func (f *faultyFile) WriteAt(p []byte, off int64) (int, error) {
	if x := f.fs.hit(OpWrite, f.name); x.Err != nil {
		n, _ := f.File.WriteAt(p[:min(x.Short, len(p))], off)
		return n, x.Err
	}
	if m, ok := modelled(f); ok {
		m.chargeBuffered(off, int64(len(p)))
	}
	f.state.noteWrite(off, p)
	return f.File.WriteAt(p, off)
}

func (f *faultyFile) WriteV(parts [][]byte, off int64) error {
	x := f.fs.hit(OpWrite, f.name)
	if x.Err == nil {
		if m, ok := modelled(f); ok {
			m.chargeWriteV(parts, off)
		}
		f.state.noteWrite(off, parts...)
		return f.File.WriteV(parts, off)
	}
	for _, p := range parts {
		n := min(x.Short, len(p))
		_, _ = f.File.WriteAt(p[:n], off)
		off += int64(n)
		if x.Short -= n; x.Short == 0 {
			break
		}
	}
	return x.Err
}

func (f *faultyFile) Allocate(size int64) error {
	if x := f.fs.hit(OpAllocate, f.name); x.Err != nil {
		return x.Err
	}
	if m, ok := modelled(f); ok {
		m.device.writeThrough(size)
	}
	return f.File.Allocate(size)
}

func (f *faultyFile) Truncate(size int64) error {
	if x := f.fs.hit(OpTruncate, f.name); x.Err != nil {
		return x.Err
	}
	return f.File.Truncate(size)
}

func (f *faultyFile) Sync() error {
	if x := f.fs.hit(OpSync, f.name); x.Err != nil {
		return x.Err
	}
	if m, ok := modelled(f); ok {
		defer m.beginSync(1)() // the real disk works meanwhile, or its time would add to the model's
	}
	return f.File.Sync()
}

func (f *faultyFile) Datasync() error {
	if x := f.fs.hit(OpSync, f.name); x.Err != nil {
		return x.Err
	}
	if m, ok := modelled(f); ok {
		defer m.beginSync(0)()
	}
	return f.File.Datasync()
}

func (f *faultyFile) Close() error {
	if m, ok := modelled(f); ok {
		m.writeBack(0)
	}
	return f.File.Close()
}
