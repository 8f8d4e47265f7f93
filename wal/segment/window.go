package segment

import (
	"io"

	"chronik/wal/vfs"
)

// windowPage is how many bytes are read around a row that a search asks for. Its last steps then need no reads.
const windowPage = 4 << 10

// window caches the most recently read rows of a file.
type window struct {
	rows  []byte
	first int64 // the number of the first one
}

// row returns row i of a file that has count rows of size bytes. If rows are read in order, it fetches scanRows at a
// time. After an error it returns what there is of the row.
func (w *window) row(f vfs.File, size, count, i int64) ([]byte, error) {
	if end := w.first + int64(len(w.rows))/size; i < w.first || i >= end {
		first, n := i, int64(scanRows)
		if i != end {
			n = windowPage / size
			first = i / n * n
		}
		err := w.read(f, size, first, min(n, count-first))
		if first < i && int64(len(w.rows)) < (i-first+1)*size { // a bad sector before the row must not hide it
			err = w.read(f, size, i, 1)
		}
		if int64(len(w.rows)) < (i-w.first+1)*size {
			if err == nil {
				err = io.EOF
			}
			return w.rows, err
		}
	}
	return w.rows[(i-w.first)*size:][:size], nil
}

func (w *window) read(f vfs.File, size, first, rows int64) error {
	n := max(rows, 1) * size
	if int64(cap(w.rows)) < n {
		w.rows = make([]byte, n)
	}
	got, err := f.ReadAt(w.rows[:n], first*size)
	w.rows, w.first = w.rows[:got], first
	return err
}

// maxPreload is the most bytes that preload reads.
const maxPreload = 128 << 10

// preload fetches the n rows from i on that are expected to be needed. Errors are left to row.
func (w *window) preload(f vfs.File, size, count, i, n int64) {
	if f != nil && i < count {
		_ = w.read(f, size, i, min(n, count-i, maxPreload/size))
	}
}
