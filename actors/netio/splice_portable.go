//go:build !linux || portable

package netio

import "net"

// pins is empty, since nothing is sent by reference.
type pins struct{}

func (*pins) close() {}

// splice leaves all parts to a plain write.
func (*socket) splice(*net.Buffers) error { return nil }
