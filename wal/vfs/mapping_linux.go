//go:build linux && !portable

package vfs

import (
	"errors"
	"os"
	"runtime"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"unsafe"

	"golang.org/x/sys/unix"
)

// region is the address range of a mapping, and its file.
type region struct {
	from, to uintptr
	file     FileID
	base     int64 // the offset of from in the file
}

// regions has the mappings of the process, whose address space all its nodes share.
var regions struct {
	sync.Mutex                          // for writers
	all        atomic.Pointer[[]region] // by address; immutable
}

func mappedRegions() []region {
	if all := regions.all.Load(); all != nil {
		return *all
	}
	return nil
}

func changeRegions(change func([]region) []region) {
	regions.Lock()
	defer regions.Unlock()
	all := change(slices.Clone(mappedRegions()))
	regions.all.Store(&all)
}

func address(b []byte) uintptr { return uintptr(unsafe.Pointer(unsafe.SliceData(b))) }

// IsMapped reports whether b is a part of a Mapping of the real disk, or of NewSlab. Unlike other memory, its pages do not
// change when the caller is done with them, so a socket may keep them.
func IsMapped(b []byte) bool {
	_, _, mapped := Locate(b)
	return mapped
}

// Locate returns the file and the offset of b, if IsMapped.
func Locate(b []byte) (file FileID, offset int64, mapped bool) {
	r := regionOf(b)
	if r == nil {
		return FileID{}, 0, false
	}
	return r.file, r.base + int64(address(b)-r.from), true
}

// regionOf returns the region that b is a part of, or nil.
func regionOf(b []byte) *region {
	all, at := mappedRegions(), address(b)
	i := regionsBelow(all, at)
	if len(b) == 0 || i == len(all) || all[i].from > at {
		return nil
	}
	return &all[i]
}

// regionsBelow returns how many regions end at or below an address.
func regionsBelow(all []region, at uintptr) int {
	return sort.Search(len(all), func(i int) bool { return all[i].to > at })
}

// Coalesce joins, in place, the parts that follow each other in one Mapping.
func Coalesce(parts [][]byte) [][]byte {
	out := parts[:0]
	for _, part := range parts {
		if last := len(out) - 1; last >= 0 && continues(out[last], part) {
			out[last] = unsafe.Slice(unsafe.SliceData(out[last]), len(out[last])+len(part))
		} else {
			out = append(out, part)
		}
	}
	return out
}

func continues(a, b []byte) bool {
	if len(a) == 0 || address(a)+uintptr(len(a)) != address(b) {
		return false
	}
	r := regionOf(b)
	return r != nil && r.from <= address(a)
}

// tracksPages reports whether the file system drops exactly those clean pages that are unreferenced, when asked to.
func (o *osFile) tracksPages() bool {
	var st unix.Statfs_t
	return unix.Fstatfs(int(o.f.Fd()), &st) == nil && (st.Type == unix.EXT4_SUPER_MAGIC || st.Type == unix.XFS_SUPER_MAGIC)
}

// cachedPages counts with cachestat (Linux 6.5). A length of 0 means the whole file.
func cachedPages(f *os.File, off, n int64) (int64, error) {
	var st unix.Cachestat_t
	err := unix.Cachestat(uint(f.Fd()), &unix.CachestatRange{Off: uint64(off), Len: uint64(n)}, &st, 0)
	return int64(st.Cache), err
}

func (o *osFile) Cached(offset, length int64) bool {
	pages, err := cachedPages(o.f, offset, length)
	if err != nil {
		return false
	}
	have := pages * int64(os.Getpagesize())
	if have >= length {
		return true
	}
	size, err := o.Size() // the last chunk is short
	return err == nil && size > offset && have >= size-offset
}

func (o *osFile) Map(offset, length int64, unmapped func()) (*Mapping, error) {
	var st unix.Stat_t
	if !o.tracksPages() || unix.Fstat(int(o.f.Fd()), &st) != nil {
		return nil, errors.ErrUnsupported
	}
	data, err := unix.Mmap(int(o.f.Fd()), offset, int(min(length, st.Size-offset)), unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return nil, err
	}
	_ = unix.Madvise(data, unix.MADV_RANDOM) // the kernel's readahead would fill the next chunk with small pages
	populate := func(part []byte) error { return unix.Madvise(part, unix.MADV_POPULATE_READ) }
	return register(data, data, FileID{st.Dev, st.Ino, st.Mtim.Nano()}, offset, populate, unmapped), nil
}

// register returns a Mapping of data, which is a part of the result of Mmap, and makes it known to Locate.
func register(raw, data []byte, file FileID, base int64, populate func([]byte) error, unmapped func()) *Mapping {
	r := region{address(data), address(data) + uintptr(len(data)), file, base}
	changeRegions(func(all []region) []region { return slices.Insert(all, regionsBelow(all, r.from), r) })
	unmap := sync.OnceFunc(func() {
		changeRegions(func(all []region) []region { return slices.DeleteFunc(all, func(x region) bool { return x == r }) })
		_ = unix.Munmap(raw) // it fails only for a wrong address
		unmapped()
	})
	m := NewMapping(data, base, populate, unmap)
	runtime.AddCleanup(m, func(unmap func()) { unmap() }, unmap) // a reply that nobody receives is never freed
	return m
}

func (o *osFile) InUse() bool {
	var st unix.Stat_t
	if _, err := cachedPages(o.f, 0, 0); err != nil || !o.tracksPages() {
		return false // then no part of it is ever mappable
	}
	if unix.Fstat(int(o.f.Fd()), &st) != nil {
		return true
	}
	if slices.ContainsFunc(mappedRegions(), func(r region) bool { return r.file.device == st.Dev && r.file.inode == st.Ino }) {
		return true
	}
	const tries = 3 // other readers fill the cache meanwhile
	for range tries {
		dontNeed(o.f, 0, 0)
		if pages, err := cachedPages(o.f, 0, 0); err == nil && pages == 0 {
			return false
		}
	}
	return true
}
