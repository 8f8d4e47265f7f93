package actors

// Kind is a class of actors. It decides their dispatcher and supervision, and labels their mailbox metrics.
type Kind int

// The kinds. A panic in any but KindConnection is a bug and ends the process.
const (
	KindBroker Kind = iota
	KindReplica
	KindMetadata
	KindGroup      // the manager, its shards and their groups
	KindConnection // a panic closes that connection
	KindPeerLink
	KindWAL     // never blocks, but is not pooled: the disk would idle while it queued behind other actors
	KindLogDisk // writes and syncs the log; any error ends the process
	KindSegmentWriter
	KindSegmentReader // a node runs several
	KindCleaner
	KindCompactor
	KindTelemetry   // decoding what clients push takes time
	KindAuth        // hashes passwords, reloads certificates
	KindTransaction // the manager and its coordinators
	KindShare       // the manager, its coordinators and share-partitions
	KindDeadLetters // decompresses the records that it copies
	KindProducerIDs
	KindLagMonitor
	KindBackup
	KindRestore
	KindUploader
	KindSweeper
	KindStoreOwner
	KindStoreFence
	KindRemoteReader
	KindScrubber
	KindFreer // deletes the files of removed segments
	KindAudit
	KindInspector
	KindFaultKeeper
	KindAutopilot // planning takes time
	KindRegistry  // the manager, its shard and its parser; parsing takes time
	KindValidator
	KindValidationWorker // checks payloads
	KindMirror           // the manager and its fetchers; verifying batches takes time
	KindClusterLink
	KindTable // probes many partitions in a turn
	KindCopyQueue
	KindCopyServer
	KindCopyReader // a node runs several
	KindTransit
	kindCount
)

// dispatch says where the actors of a kind run.
type dispatch int

const (
	pooled    dispatch = iota // on shared workers, a few messages per turn; must never block in Receive
	poolHub                   // likewise, but each turn empties the mailbox
	dedicated                 // on a goroutine each; may block
	frequent                  // likewise, but goroutines are reused
)

var kindTable = [kindCount]struct {
	name     string
	dispatch dispatch
}{
	KindBroker:        {"broker", poolHub},
	KindReplica:       {"replica", pooled},
	KindMetadata:      {"metadata", poolHub},
	KindGroup:         {"group", pooled},
	KindConnection:    {"connection", pooled},
	KindPeerLink:      {"link", poolHub},
	KindWAL:           {"wal", frequent},
	KindLogDisk:       {"log-disk", frequent},
	KindSegmentWriter: {"segment-writer", dedicated},
	KindSegmentReader: {"segment-reader", frequent},
	KindCompactor:     {"compactor", dedicated},
	KindCleaner:       {"cleaner", dedicated},
	KindTelemetry:     {"telemetry", dedicated},
	KindAuth:          {"auth", dedicated},
	KindTransaction:   {"transaction", pooled},
	KindShare:         {"share", pooled},
	KindDeadLetters:   {"dead-letters", dedicated},
	KindProducerIDs:   {"producer-ids", pooled},
	KindLagMonitor:    {"lag-monitor", pooled},
	KindBackup:        {"backup", pooled},
	KindRestore:       {"restore", pooled},
	KindUploader:      {"uploader", pooled},
	KindSweeper:       {"sweeper", pooled},
	KindStoreOwner:    {"store-owner", pooled},
	KindStoreFence:    {"store-fence", pooled},
	KindRemoteReader:  {"remote-reader", dedicated},
	KindScrubber:      {"scrubber", dedicated},
	KindFreer:         {"freer", dedicated},
	KindAudit:         {"audit", dedicated},
	KindInspector:     {"inspector", dedicated},
	KindFaultKeeper:   {"fault-keeper", poolHub},
	KindAutopilot:     {"autopilot", dedicated},
	KindRegistry:      {"registry", dedicated},

	KindValidator:        {"validator", poolHub},
	KindValidationWorker: {"validation-worker", frequent},
	KindMirror:           {"mirror", frequent},
	KindClusterLink:      {"cluster-link", dedicated},
	KindTable:            {"table", frequent},
	KindCopyQueue:        {"copy-queue", poolHub},
	KindCopyServer:       {"copy-server", poolHub},
	KindCopyReader:       {"copy-reader", dedicated},
	KindTransit:          {"transit", poolHub},
}

func (k Kind) String() string { return kindTable[k].name }
