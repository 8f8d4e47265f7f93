package config

import (
	"time"

	"chronik/protocol/acl"
)

// Access has the settings of authorization, quotas and the audit log.
type Access struct {
	// Authorize is set if ACLs are enforced.
	Authorize bool
	Policy    acl.Policy
	// MaxStaleness is how old the node's ACLs may be at most; negative: any age, once they are loaded.
	MaxStaleness time.Duration

	AuditFile     string // "": no audit log
	AuditMaxBytes int64

	Window, MutationWindow QuotaWindow
	ConnectionRate         int // new connections per second and node
	ConnectionsPerIP       int
	ConnectionsByIP        map[string]int // overrides ConnectionsPerIP
}

// QuotaWindow is the time over which a rate is measured: Count samples of Size each.
type QuotaWindow struct {
	Count int64
	Size  time.Duration
}

// Burst returns for how long an idle client saves up its rate. Apache Kafka measures over all samples but the
// current one.
func (w QuotaWindow) Burst() time.Duration { return time.Duration(max(w.Count-1, 1)) * w.Size }
