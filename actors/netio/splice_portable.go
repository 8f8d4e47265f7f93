//go:build !linux || portable

package netio

import "net"

// splice leaves all parts to a plain write.
func (*socket) splice(*net.Buffers) error { return nil }
