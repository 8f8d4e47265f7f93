package mirror

import (
	"time"

	"chronik/actors/cluster"
	"chronik/actors/node/health/remedy"
)

// stopReason is an error that retries alone do not cure.
type stopReason struct {
	text string
	kind stopKind
}

func (r *stopReason) Error() string { return r.text }

// stopKind determines whether and when a stopped partition is retried.
type stopKind int

const (
	// A watched stop is still retried periodically, since a broker with stale metadata may have caused it.
	watched stopKind = iota
	// A resumable stop is retried by `link resume`, and by the next leader.
	resumable
	// A permanent stop is stored in the log, since the source may later appear consistent again.
	permanent
)

// confirmAfter is how long a reason must persist before a partition counts as stopped. Nothing is copied meanwhile.
const confirmAfter = 2 * time.Second

// orphanGrace replaces confirmAfter for a deleted topic, whose mirror the metadata leader is about to mark as orphaned.
const orphanGrace = 30 * time.Second

var (
	errNoTopic    = &stopReason{"the partition does not exist at the source", watched}
	errRecreated  = &stopReason{"the topic was recreated at the source", watched}
	errOldEpoch   = &stopReason{"the source's leader epoch went back, as after a restore or in a recreated topic", watched}
	errExpired    = &stopReason{"records expired at the source before they were copied", watched}
	errGap        = &stopReason{"the source's log has a gap, but the topic is not compacted", watched}
	errPurgedTxn  = &stopReason{"transaction markers were purged at the source before they were copied", watched}
	errLostTier   = &stopReason{"the mirror lost tiered records that the source still has", watched}
	errCorrupt    = &stopReason{"the source sent a corrupt batch", resumable}
	errOldFormat  = &stopReason{"the source has an unsupported message format", resumable}
	errTooLarge   = &stopReason{"the source has a batch that is too large", resumable}
	errUnstorable = &stopReason{"the source has a batch that cannot be stored", resumable}
	errTruncated  = &stopReason{"the source truncated its log", permanent}
	errOverdue    = &stopReason{"the mirror fell behind by more than delete.retention.ms, and may lack tombstones", permanent}
	// errAllExpired is permanent because the next leader would mistake the empty mirror for a new one.
	errAllExpired = &stopReason{errExpired.text, permanent}
)

// grace returns how long the reason must persist to stop a partition.
func (r *stopReason) grace(im *cluster.Image) time.Duration {
	if r == errNoTopic && im.AtLeast(cluster.Level7) {
		return orphanGrace
	}
	return confirmAfter
}

func (r *stopReason) remedy() string {
	if r.kind == resumable {
		return "; " + remedy.ResumeLink.With().String() + " tries again"
	}
	switch r {
	case errGap:
		return "; if it was compacted earlier, add it to the pattern of " + remedy.AcceptGaps.With().String() + "; " +
			"otherwise a segment at the source is corrupt: move the partition's leadership to an intact replica"
	case errPurgedTxn:
		return "; copying resumes when the source has purged more, or " + remedy.Recopy("").Text
	case errLostTier:
		return "; " + remedy.Recopy("").Text
	}
	keep := "; the mirror may have records that the source lacks: keep it with " +
		remedy.KeepMirror.Losing(remedy.UnknownLag).String()
	if r == errNoTopic {
		return keep
	}
	return keep + ", or " + remedy.Recopy("").Text
}
