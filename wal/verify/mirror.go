package verify

import "encoding/binary"

// What this package knows of the formats of a mirror, which package replica defines.
const (
	skipCommand      = 6
	mirrorCommand    = 7
	mirrorCheckpoint = 5
)

// skipsTo returns the offset at which the log continues if an entry's data is a skip command, or else 0.
func skipsTo(data []byte) int64 {
	if len(data) < 11 || data[0] != commandByte || data[2] != skipCommand {
		return 0
	}
	return int64(binary.BigEndian.Uint64(data[3:]))
}

// command follows a command in the log.
func (c *chain) command(data []byte, committed bool) {
	c.mirror = c.mirror || len(data) > 2 && data[2] == mirrorCommand
	if to := skipsTo(data); to > c.off {
		if !committed && c.begun && c.r.HighWatermark < 0 {
			c.r.HighWatermark = c.off
		}
		c.off, c.begun = to, true
	}
}
