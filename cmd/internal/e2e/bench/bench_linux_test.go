//go:build e2e

package bench

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// diskRate returns the MB/s that two writers make durable in a new file whose blocks are only allocated. Each writes
// 2 MiB with O_DIRECT and then calls fdatasync. It ends after the duration or at the end of the file.
func diskRate(dir string, size int64, duration time.Duration) (rate float64, err error) {
	const writers, chunk = 2, 2 << 20
	// Each writer gets one huge page: virtual disks may split a write at every gap in physical memory.
	memory, err := unix.Mmap(-1, 0, (writers+1)*chunk, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, unix.Munmap(memory)) }()
	_ = unix.Madvise(memory, unix.MADV_HUGEPAGE) // the kernel may have none
	pages := memory[chunk-uintptr(unsafe.Pointer(&memory[0]))%chunk:]
	_, _ = rand.Read(pages) // never fails

	f, err := os.OpenFile(filepath.Join(dir, "disk-rate"), os.O_WRONLY|os.O_CREATE|os.O_EXCL|unix.O_DIRECT, 0o600)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, f.Close(), os.Remove(f.Name())) }()
	fd, chunks := int(f.Fd()), size/chunk
	if err := errors.Join(unix.Fallocate(fd, 0, 0, size), f.Sync()); err != nil {
		return 0, err
	}

	var claimed atomic.Int64
	began, done := time.Now(), make(chan error)
	for w := range writers {
		go func() {
			var err error
			for err == nil && time.Since(began) < duration {
				next := claimed.Add(1) - 1
				if next >= chunks {
					break
				}
				_, err = f.WriteAt(pages[w*chunk:][:chunk], next*chunk)
				if err == nil {
					err = unix.Fdatasync(fd)
				}
			}
			done <- err
		}()
	}
	for range writers {
		err = errors.Join(err, <-done)
	}
	return float64(min(claimed.Load(), chunks)*chunk) / 1e6 / time.Since(began).Seconds(), err
}

// syncLatencies returns how many milliseconds it takes to overwrite each block of a file with O_DIRECT and sync it.
func syncLatencies(dir string, blocks int) (ms []float64, err error) {
	const block = 4096
	pages, err := unix.Mmap(-1, 0, blocks*block, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, unix.Munmap(pages)) }()
	_, _ = rand.Read(pages) // never fails
	f, err := os.OpenFile(filepath.Join(dir, "sync-latency"), os.O_WRONLY|os.O_CREATE|os.O_EXCL|unix.O_DIRECT, 0o600)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close(), os.Remove(f.Name())) }()
	write := func(b []byte, at int) error {
		_, err := f.WriteAt(b, int64(at))
		return errors.Join(err, unix.Fdatasync(int(f.Fd())))
	}
	err = write(pages, 0)
	for i := 0; i < blocks && err == nil; i++ {
		began := time.Now()
		err = write(pages[:block], i*block)
		ms = append(ms, time.Since(began).Seconds()*1000)
	}
	return ms, err
}

// deviceOf returns MAJOR:MINOR of the device that has a directory.
func deviceOf(dir string) (string, error) {
	var s unix.Stat_t
	err := unix.Stat(dir, &s)
	return fmt.Sprintf("%d:%d", unix.Major(s.Dev), unix.Minor(s.Dev)), err
}

// diskUsage returns the counters of a directory's device, if it is a block device.
func diskUsage(dir string) (u deviceUsage, known bool) {
	device, err := deviceOf(dir)
	if err != nil {
		return u, false
	}
	raw, err := os.ReadFile("/sys/dev/block/" + device + "/stat")
	if err != nil {
		return u, false
	}
	var sectors, ms, skip int64
	_, err = fmt.Sscan(string(raw), &u.reads, &skip, &sectors, &skip, &skip, &skip, &skip, &skip, &skip, &ms)
	u.readBytes, u.busy = sectors*512, time.Duration(ms)*time.Millisecond
	return u, err == nil
}

// fileSystem names the file system of a directory. ext4's journal matters, since it adds writes to a sync.
func fileSystem(dir string) string {
	device, statErr := deviceOf(dir)
	mounts, err := os.ReadFile("/proc/self/mountinfo")
	m := regexp.MustCompile(`(?m)^\d+ \d+ ` + device + ` .* - (\S+)`).FindStringSubmatch(string(mounts))
	if statErr != nil || err != nil || m == nil {
		return "unknown file system"
	}
	if m[1] != "ext4" {
		return m[1]
	}
	path, linkErr := os.Readlink("/sys/dev/block/" + device)
	task, err := os.ReadFile("/sys/fs/ext4/" + filepath.Base(path) + "/journal_task")
	switch {
	case linkErr != nil || err != nil:
		return "ext4, journal unknown"
	case strings.HasPrefix(string(task), "<none>"):
		return "ext4 without a journal"
	}
	return "ext4 with a journal"
}

func dropCache(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close())
}

// cpuTime returns the user and system time of a process, more exactly than the ticks of /proc.
func cpuTime(pid int) (time.Duration, error) {
	const schedClock = 2 // the id of a process's clock is built as in clock_getcpuclockid(3)
	var used unix.Timespec
	err := unix.ClockGettime(int32(^pid<<3|schedClock), &used)
	return time.Duration(used.Nano()), err
}
