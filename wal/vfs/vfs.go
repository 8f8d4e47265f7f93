package vfs

import "io"

// FS is a directory tree. Paths are slash-separated. Errors wrap the os package's (fs.ErrNotExist,
// syscall.ENOSPC, …).
type FS interface {
	Open(name string) (File, error)   // existing, read and write
	Create(name string) (File, error) // truncates
	MkdirAll(name string) error       // durable when it returns
	Remove(name string) error         // a file, or an empty directory
	RemoveAll(name string) error
	Rename(from, to string) error
	Link(from, to string) error
	List(dir string) ([]string, error) // names, sorted
	Stat(name string) (size int64, err error)
	Links(name string) (int, error)            // how many names the file has
	SyncDir(dir string) error                  // makes creations, renames and removals in dir durable
	Lock(name string) (io.Closer, error)       // exclusive advisory lock on a file, created when missing
	Free(dir string) (bytes int64, err error)  // room left on the device
	Total(dir string) (bytes int64, err error) // size of the device
}

// File is an open file. It has one writer; ReadAt is safe beside it. With OS, Datasync and calls of WriteV or
// WriteAt with parts that do not overlap may run at the same time, as long as nothing else is written.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	// WriteV writes all parts one after the other, beginning at off.
	WriteV(parts [][]byte, off int64) error
	// Allocate reserves size bytes and writes zeros, so that later writes below size need no journal and
	// meet no ENOSPC.
	Allocate(size int64) error
	Truncate(size int64) error
	Size() (int64, error)
	Sync() error     // data and metadata
	Datasync() error // data, and what is needed to read it
}
