//go:build !linux || portable

package process

// Timer slack and huge pages are optimizations that only Linux has.

func RelaxTimers() {}

func hugePagesAllowed() bool { return false }

func collapseHeap() {}
