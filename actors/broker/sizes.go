package broker

import (
	"cmp"

	"chronik/actors"
	"chronik/actors/node/budget"
	"chronik/actors/replica"
	"chronik/protocol/config"
	"chronik/wal"
)

const (
	// backlogFlushes is the limit of the node's backlog, in flushes. As a rule that is 320 MiB: more than the log holds
	// when it asks replicas to flush, and less than half of what it holds before it rewrites: its oldest file stays
	// until the last replica has flushed, and by then as much has come again.
	backlogFlushes = 20
	// The backlog and the log grow together, once for each scaleMemory and scaleDisk. A start reads the log, hence
	// maxScale.
	scaleMemory = 15 << 30
	scaleDisk   = 100 << 30
	maxScale    = 4
	// unloggedEntryBytes is the memory of the messages around an entry that waits for the log.
	unloggedEntryBytes = 1 << 10
)

// withBudget fills in o.Budget.
func withBudget(o Options) (Options, error) {
	cfg, err := config.EffectiveBroker(o.Settings, nil, nil)
	if err == nil {
		o.Budget = cmp.Or(o.Budget, budget.Derive(budget.Limits{Setting: cfg.Memory}))
	}
	return o, err
}

// scale returns by which factor the backlog and the log exceed their usual sizes.
func (o *Options) scale() int64 {
	disk, err := o.Env.FS.Total(o.Settings.DataDir)
	if err != nil {
		return 1
	}
	return max(1, min(o.Budget.Memory()/scaleMemory, disk/scaleDisk, maxScale))
}

func (o *Options) limitBacklog(b *actors.Backlog) {
	b.Limit = min(o.scale()*backlogFlushes*cmp.Or(o.FlushBytes, replica.UsualFlushBytes), o.Budget.Backlog())
	b.Memory = 2 * o.Budget.Backlog()
	b.EntryLimit = o.Budget.Backlog() / 2 / unloggedEntryBytes
}

// logOptions returns o.WAL with the sizes that follow from the node's memory.
func (o *Options) logOptions() wal.Options {
	w := o.WAL
	w.FileSize = cmp.Or(w.FileSize, o.Budget.LogFile())
	if w.Files == 0 {
		w.Files, w.MaxFiles = int(o.scale())*wal.UsualFiles, maxScale*wal.UsualFiles
	}
	w.LoadBytes = cmp.Or(w.LoadBytes, 2*o.Budget.Backlog())
	return w
}
