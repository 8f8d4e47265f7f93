//go:build !linux || portable

package main

// Timer slack and huge pages are optimizations that only Linux has.

func relaxTimers() {}

func hugePagesAllowed() bool { return false }

func collapseHeap() {}
