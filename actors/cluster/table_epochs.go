package cluster

import (
	"fmt"
	"strings"

	"chronik/protocol/kafka"
)

// EpochEnds holds a table's last position in each of a partition's recent leader epochs, the latest first. It is text, so
// that positions stay small and comparable.
type EpochEnds string

const (
	maxEpochEnds   = 6
	epochEndFormat = "%d:%d:%x" // Epoch, Next and WholeCRC
)

// EndsAt returns the Ends for the position after p, given that position's leader epoch. If the epoch changes, p is added
// as the end of its own epoch.
func (p TablePosition) EndsAt(epoch kafka.LeaderEpoch) EpochEnds {
	if epoch == p.Epoch || p.Epoch == kafka.NoLeaderEpoch {
		return p.Ends
	}
	ends := append([]string{fmt.Sprintf(epochEndFormat, p.Epoch, p.Next, p.WholeCRC)}, strings.Fields(string(p.Ends))...)
	return EpochEnds(strings.Join(ends[:min(len(ends), maxEpochEnds)], " "))
}

func (e EpochEnds) positions() (all []TablePosition) {
	for end := range strings.FieldsSeq(string(e)) {
		var p TablePosition
		if _, err := fmt.Sscanf(end, epochEndFormat, &p.Epoch, &p.Next, &p.WholeCRC); err == nil {
			all = append(all, p)
		}
	}
	return all
}
