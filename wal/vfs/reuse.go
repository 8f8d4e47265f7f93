package vfs

// ExclusiveChecker is implemented by files that can tell whether they are open elsewhere.
type ExclusiveChecker interface {
	// Exclusive reports whether no other descriptor or mapping of any process has the file. It is false if unknown.
	Exclusive() bool
}

// Reusable reports whether a file can be overwritten in place without a reader, a socket or a reflinked copy being affected.
// If so, it is dropped from the page cache, so that it can take direct writes.
func Reusable(f File) bool {
	l, ok := supports[ExclusiveChecker](f)
	if !ok || !l.Exclusive() || InUse(f) || Reflinked(f) {
		return false
	}
	if c, ok := supports[PageCache](f); ok {
		c.Evict(0, 0)
	}
	return true
}
