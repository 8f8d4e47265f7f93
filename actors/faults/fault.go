package faults

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/wal/vfs"
)

// The kinds of faults.
const (
	PauseReplica = "pause-replica" // the actor of a partition's replica here gets no messages
	DropLink     = "drop-link"     // no frames to another node, from it, or both
	DelayLink    = "delay-link"    // such frames are delayed
	FailSync     = "fail-fsync"    // the next fsync is an error: the process ends
	SlowSync     = "slow-fsync"    // every fsync takes longer
	SlowVolume   = "slow-volume"   // reads and writes share the limits of a cloud volume
	FillDisk     = "fill-disk"     // the disk has no free space
)

// Kinds lists all kinds, in the order of the help.
var Kinds = []string{PauseReplica, DropLink, DelayLink, FailSync, SlowSync, FillDisk, SlowVolume}

// Limits of a request.
const (
	MaxBody  = 4 << 10
	MaxFor   = time.Hour
	MaxDelay = 30 * time.Second
	// minRequests and minBytes keep the queue of a slow volume from outlasting the fault by much.
	minRequests, minBytes = 10, 1_000_000
	// maxFaults is how many faults may be active at a time.
	maxFaults = 16
)

// Parse decodes and checks a request to add a fault. Unknown fields are errors.
func Parse(body []byte) (message.Fault, error) {
	var f message.Fault
	d := json.NewDecoder(bytes.NewReader(body))
	d.DisallowUnknownFields()
	err := d.Decode(&f)
	if err == nil {
		if _, more := d.Token(); !errors.Is(more, io.EOF) {
			err = errors.New("unexpected data after the JSON object")
		}
	}
	if err != nil {
		return f, fmt.Errorf(`%w; expected an object like {"kind": "slow-fsync", "delay": "200ms", "for": "30s"}`, err)
	}
	if f.ID != 0 || !f.Began.IsZero() || !f.Ends.IsZero() {
		return f, errors.New("id, began and ends are set by the node")
	}
	return f, Check(&f)
}

// Check returns what is wrong with a fault, apart from what depends on the node. It also sets the default
// direction, and the default limits of a volume.
func Check(f *message.Fault) error {
	volume := f.Kind == SlowVolume
	if volume {
		f.Requests = cmp.Or(f.Requests, vfs.GP3.Requests)
		f.Bytes = cmp.Or(f.Bytes, vfs.GP3.Bytes)
		f.Delay = cmp.Or(f.Delay, message.Span(vfs.GP3.Latency))
	}
	link, delay := f.Kind == DropLink || f.Kind == DelayLink, f.Kind == DelayLink || f.Kind == SlowSync || volume
	switch {
	case !slices.Contains(Kinds, f.Kind):
		return fmt.Errorf("unknown fault kind %q; available: %s", f.Kind, strings.Join(Kinds, ", "))
	case f.For <= 0 || f.For > message.Span(MaxFor):
		return fmt.Errorf("the time limit (for) must be positive and at most %v", MaxFor)
	case (f.Partition != "") != (f.Kind == PauseReplica):
		return onlyOf("partition", "TOPIC-P", f.Kind, PauseReplica)
	case (f.Node != nil) != link:
		return onlyOf("node", "the other node's id", f.Kind, DropLink, DelayLink)
	case f.Direction != "" && !link:
		return onlyOf("direction", "to, from or both", f.Kind, DropLink, DelayLink)
	case !slices.Contains([]string{"", "to", "from", "both"}, f.Direction):
		return fmt.Errorf("invalid direction %q; use to, from or both", f.Direction)
	case (f.Delay != 0) != delay:
		return onlyOf("delay", "a duration", f.Kind, DelayLink, SlowSync, SlowVolume)
	case !volume && (f.Requests != 0 || f.Bytes != 0):
		return onlyOf("requests or bytes", "a rate", f.Kind, SlowVolume)
	case volume && (f.Requests < minRequests || f.Bytes < minBytes):
		return fmt.Errorf("a volume needs at least %d requests and %d bytes per second", minRequests, minBytes)
	case f.Delay < 0 || f.Delay > message.Span(MaxDelay):
		return fmt.Errorf("delay must be positive and at most %v", MaxDelay)
	case f.Partition != "":
		_, _, err := split(f.Partition)
		return err
	case link && f.Direction == "":
		f.Direction = "both"
	}
	return nil
}

func onlyOf(field, what, kind string, of ...string) error {
	if slices.Contains(of, kind) {
		return fmt.Errorf("%s requires %s: %s", kind, field, what)
	}
	return fmt.Errorf("%s takes no %s; it applies only to %s", kind, field, strings.Join(of, " and "))
}

// split splits TOPIC-P into its parts.
func split(s string) (topic string, p kafka.PartitionIndex, err error) {
	at := strings.LastIndexByte(s, '-')
	n, err := strconv.ParseUint(s[at+1:], 10, 31)
	if at < 1 || err != nil {
		return "", 0, fmt.Errorf("invalid partition %.300q; use TOPIC-P, for example orders-0", s)
	}
	return s[:at], kafka.PartitionIndex(n), nil
}
