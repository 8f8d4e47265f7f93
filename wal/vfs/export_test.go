package vfs

// The tests that use memfs are in package vfs_test, because memfs imports vfs. They need these internals.
const (
	MaxGap      = maxGap
	PageSize    = pageSize
	StagingSize = stagingSize
)

var NoRoom = noRoom

// DirectBlock returns the block size of a file's writes, if they bypass the page cache.
func DirectBlock(f File) (block int64, direct bool) {
	if d, ok := f.(*directFile); ok {
		return d.block, true
	}
	return 0, false
}
