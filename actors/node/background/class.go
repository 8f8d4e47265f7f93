package background

import (
	"math"

	"chronik/protocol/config"
)

// Class is a kind of background work. Each piece waits for all earlier ones of its class, so work in small pieces
// must not share a class with work in large ones.
type Class int

// The classes.
const (
	CopyIn     Class = iota // segments from peers
	CopyOut                 // segments for peers
	Repair                  // of corrupt segments and indexes
	Compaction              // bytes read and written
	Scrub
	Reclaim    // erasing and draining kept files
	Upload     // reading segments for tiered storage
	Backup     // reading segments for a restore point
	Restore    // writing the segments of a restored topic
	Send       // request bodies for the object store
	ReadBack   // downloads that verify or copy tiered objects
	Download   // of restore points
	ColdRead   // old data for consumers, from the disk
	RemoteRead // downloads for consumers of tiered data
	RemoteSend // responses with tiered data, which may all come from the cache
	ZeroFill   // of the log's next file
	Table      // converting records into Parquet, and merging such files
	Defragment // rewriting scattered batches in sequence
	classes
)

// Rates are in bytes per second.
const (
	unlimited = math.MaxInt64
	// minRate lets work finish on slow disks.
	minRate = 4 << 20
	// bulkRate is the floor of work that somebody waits for.
	bulkRate = 32 << 20
	// remoteRate is the floor of responses with tiered data, which need about a third of a core for it.
	remoteRate = 288 << 20
	// uploadRate is the ceiling of uploads with a short backlog. Faster bursts would only delay commits.
	uploadRate = 64 << 20
	// uploadSeconds is the time in which uploads aim to clear their backlog.
	uploadSeconds = 30
)

// Burst is how many bytes may be copied without a pause after an idle period, so that many small logs are done quickly.
const Burst = 8 << 20

// Conditions are what the scheduler needs to know of its node.
type Conditions struct {
	Config *config.Broker
	// UploadLag is the size of the closed segments that wait for their upload.
	UploadLag int64
	// Rounds is actors.Node.Rounds. It is odd during a WAL round, so an odd value that does not change indicates a stall.
	Rounds uint64
	// Backlogged is true while producers wait for the segment writer.
	Backlogged bool
}

// policy holds a class's rate limits. A vital class restores redundancy or frees space.
type policy struct {
	floor, ceiling int64 // the ceiling has precedence
	keepUp         int64 // the bytes per second below which the work would never end; yields only to an overload
	assured        int64 // the part of keepUp that yields only to a stall or a backlog
	burst          int   // applies only while no client commits
	vital          bool
	fetch          bool // a request waits during the pause
	awaited        bool // somebody waits for it to finish
	spare          bool // has only its floor beside awaited work, and meets its need only with spare capacity
	afterCopies    bool // has only its floor beside replica copies while no client commits
	firm           bool // keeps its floor while the disk is saturated
	diskless       bool // uses the shared CPU rate; its floor does not raise the rate of vital classes
}

// policy returns the bounds of a class, given the rate that its owner needs. Work that has to keep up with producers has
// a floor above logRate.
func (c Class) policy(in Conditions, logRate, need int64) policy {
	gain := logRate * 5 / 4
	switch c {
	case CopyIn, CopyOut:
		// Partitions grow while they wait for their turn, so a rebuild takes exponentially longer the more it lags behind
		// the producers. Slow commits may also have another cause, which starving the copies would not cure.
		keepUp := need + gain
		return policy{floor: bulkRate + logRate, keepUp: keepUp, assured: keepUp / 2, ceiling: in.Config.CopyRate,
			burst: Burst, vital: true, awaited: true}
	case Repair:
		return policy{floor: 2 * bulkRate, ceiling: unlimited, burst: Burst}
	case Compaction:
		if set := in.Config.CleanerRate; set >= 1 && set < unlimited {
			return policy{floor: max(minRate, int64(set)/16), keepUp: need, ceiling: int64(set), vital: true, afterCopies: true}
		}
		return policy{floor: minRate, keepUp: need, ceiling: unlimited, vital: true, afterCopies: true}
	case Scrub:
		ceiling := in.Config.ScrubRate
		if !in.Config.ScrubRateSet {
			ceiling = max(ceiling, need)
		}
		return policy{floor: max(minRate, ceiling/16), ceiling: ceiling, burst: Burst, spare: true}
	case Reclaim:
		return policy{floor: minRate, ceiling: unlimited, burst: Burst, vital: true}
	case Defragment:
		return policy{floor: minRate, ceiling: unlimited, spare: true}
	case Upload:
		floor := max(minRate+gain, in.UploadLag/uploadSeconds)
		ceiling := min(max(uploadRate, floor), in.Config.Tiering.CopyRate)
		return policy{floor: floor, keepUp: gain, ceiling: ceiling, burst: 1 << 20, vital: true}
	case Backup:
		return policy{floor: bulkRate + 2*logRate, keepUp: gain, ceiling: unlimited, awaited: true}
	case Restore, Download:
		return policy{floor: bulkRate + 2*logRate, ceiling: unlimited, awaited: c == Restore}
	case Send: // a record may be both uploaded and backed up; reading it has been paced already
		return policy{floor: bulkRate + 4*logRate + 2*in.UploadLag/uploadSeconds, ceiling: unlimited, firm: true}
	case ReadBack:
		return policy{floor: bulkRate + 2*logRate + in.UploadLag/uploadSeconds, ceiling: unlimited, firm: true}
	case Table:
		return policy{floor: minRate + 2*logRate, keepUp: gain, ceiling: unlimited}
	case ZeroFill:
		return policy{floor: minRate + 2*logRate, ceiling: unlimited}
	case ColdRead:
		return policy{floor: bulkRate + 4*logRate, ceiling: unlimited, fetch: true, awaited: true}
	case RemoteRead:
		return policy{floor: 2*bulkRate + 4*logRate, ceiling: unlimited, fetch: true, firm: true, diskless: true}
	case RemoteSend:
		return policy{floor: remoteRate + 4*logRate, ceiling: unlimited, fetch: true, firm: true, diskless: true}
	}
	panic("BUG: unknown class of background work")
}
