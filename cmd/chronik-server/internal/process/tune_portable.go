//go:build !linux || portable

package process

// RelaxTimers does nothing: only Linux has timer slack.
func RelaxTimers() {}
