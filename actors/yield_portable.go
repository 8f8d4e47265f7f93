//go:build !linux || portable

package actors

import "runtime"

func yieldThread() { runtime.Gosched() }
