package process

import (
	"log/slog"
	"math"
	"os"
	"runtime/debug"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"chronik/actors/node/budget"
	"chronik/protocol/config"
	"chronik/wal/vfs"
)

// MemoryBudget derives the node's budget. It runs after TuneRuntime, whose soft limit it lowers if
// node.memory.bytes asks for that. GOMEMLIMIT keeps its precedence. tmpfs is nil unless the data directory is in
// memory, and could outgrow the cgroup.
func MemoryBudget(s *config.Settings, log *slog.Logger) (b budget.Budget, tmpfs *vfs.Tmpfs) {
	cfg, _ := config.EffectiveBroker(s, nil, nil) // the settings have been checked
	limits := budget.Limits{
		Setting: cfg.Memory, Cgroup: cgroupLimit(), Machine: limitFrom(memlimit.FromSystem),
	}
	soft, explicit := debug.SetMemoryLimit(-1), os.Getenv("GOMEMLIMIT") != ""
	if explicit {
		limits.Go = soft
	}
	b = budget.Derive(limits)
	if found := vfs.FindTmpfs(s.DataDir); found != nil && limits.Cgroup > 0 {
		var files int64
		b, files = b.WithFiles(found.Size, limits.Cgroup)
		if files < found.Size {
			loan := &tmpfsLoan{process: limits.Cgroup - files, most: found.Size - files}
			if !explicit {
				loan.heap = min(b.Heap(), soft)
			}
			found.Loan = loan
			found.Size, tmpfs = files, found
			log.Warn("the data directory is on a tmpfs, which counts against the memory limit; limiting its size",
				"size", budget.Size(files), "size_under_light_load", budget.Size(files+loan.Available()))
		}
	}
	if !explicit && b.Heap() < soft {
		debug.SetMemoryLimit(b.Heap())
	}
	if found := budget.Derive(budget.Limits{Cgroup: limits.Cgroup, Machine: limits.Machine}); b.Bytes > found.Bytes {
		log.Warn(budget.Setting+" exceeds the available memory; the node may be killed before it refuses clients",
			"setting", budget.Size(b.Bytes), "available", budget.Size(found.Bytes), "source", found.Source)
	}
	log.Debug("memory budget", "memory", budget.Size(b.Bytes), "source", b.Source)
	return b, tmpfs
}

// limitFrom returns a provider's limit, or 0 if it has none.
func limitFrom(p memlimit.Provider) int64 {
	limit, err := p()
	if err != nil {
		return 0
	}
	return int64(min(limit, math.MaxInt64))
}
