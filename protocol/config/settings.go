package config

import (
	"log/slog"
	"strconv"
	"time"
)

// Mode is how a node runs.
type Mode int

// The modes.
const (
	Standalone Mode = iota
	RaftCluster
)

func (m Mode) String() string {
	if m == RaftCluster {
		return "raft-cluster"
	}
	return "standalone"
}

// Peer is one other node of a cluster.
type Peer struct {
	ID   int32
	Addr string // host:port, v6 in brackets
}

// Settings are the settings that a node was started with. They have been checked, also against each
// other.
type Settings struct {
	Mode Mode

	KafkaPort      int
	BindAddr       string
	AdvertisedHost string // "": tell each client the address that it connected to
	AdvertisedPort int    // 0 if AdvertisedHost is ""
	NodeID         int32  // -1: not set; then the data directory's id applies, or 1
	DataDir        string
	DataDirGiven   bool // DataDir is not the default
	FileMetadata   bool
	FaultInjection bool
	Rack           string
	// InitialUsersFile has the users that a new cluster starts with; "": none.
	InitialUsersFile string
	ClusterSecret    string
	RegistryPort     int // 0: none
	MetricsPort      int // 0: none
	RESTProxyPort    int // 0: none
	RESTProxy        bool
	RESTConfluent    bool
	LogLevel         string
	LogFormat        string
	ConfigFile       string

	// PreviousClusterSecret is accepted from peers, too. With ClusterSecretOptional they need none.
	PreviousClusterSecret string
	ClusterSecretOptional bool
	// MetricsTLS encrypts the HTTP port. With MetricsAuth, /metrics needs a user.
	MetricsTLS, MetricsAuth bool
	// LinkTokenFiles are clean, absolute paths. No dynamic config sets them, since clients can change those.
	LinkTokenFiles []string

	// InImage is set in the container image.
	InImage bool
	// VolumePointer is a file in which a node that has started records DataDir, or "".
	VolumePointer string
	// ControllerListener is the first of controller.listener.names, or zero. A single node does not open it.
	ControllerListener Endpoint
	// InitialUsers has the lines of an InitialUsersFile, from variables. A file has precedence.
	InitialUsers string

	// Console is "" for ConsoleOn. ConsoleHosts are further names of the HTTP port.
	Console      ConsoleMode
	ConsoleHosts []string
	// ConsoleURL is "", or where browsers open the console, as they write it and with a final slash.
	ConsoleURL  string
	ConsoleOIDC ConsoleOIDC
	// The URLs of the console's outside schema registry, which may contain a password, and its properties file.
	ConsoleRegistry, ConsoleRegistryConfig string
	ClusterName                            string

	// In a raft-cluster only.
	RaftAddr  string
	Peers     []Peer
	Join      string // Raft address of any member; "" if the node does not join
	Bootstrap bool
	Role      Role
	// LostDirectory is the id of this node's former data directory, which the operator has confirmed to
	// be lost.
	LostDirectory string

	// Kafka has the static broker configs. All of them are valid.
	Kafka map[string]string
	// Provided names the settings with a value from a config provider, which may be a secret.
	Provided []string

	Sources []string // where settings came from, the highest precedence first
	Notices []Notice

	// ObjectStore is the URL of the cluster's prefix in an object store; "" if it has none.
	ObjectStore string
	// RestoreFrom is the URL of the prefix from which an empty cluster is restored, RestoreAt the latest time of
	// the restore point; zero for the newest.
	RestoreFrom string
	RestoreAt   time.Time
	// RestorePoint is the id of the restore point, if --restore-at gives one instead of a time.
	RestorePoint string
	// RestoreBrokers is how many brokers, with or without a vote, a restore waits for; 0 if it is not set.
	RestoreBrokers int
	// RestoreUnsecured allows a restore that turns a secured cluster into an open one.
	RestoreUnsecured bool
	// RestorePartial allows a restore without what is missing or corrupt in its point.
	RestorePartial bool
	// ObjectStoreInstanceRole allows requests to the cloud's metadata service.
	ObjectStoreInstanceRole bool
}

// identity returns the broker configs that DescribeConfigs derives from the command line.
func (s *Settings) identity() map[string]string {
	m := map[string]string{
		"listeners": "PLAINTEXT://" + HostPort(s.BindAddr, s.KafkaPort),
		"log.dir":   s.DataDir,
		"log.dirs":  s.DataDir,
	}
	if s.NodeID >= 0 {
		m["node.id"] = strconv.Itoa(int(s.NodeID))
		m["broker.id"] = m["node.id"]
	}
	if s.AdvertisedHost != "" {
		m["advertised.listeners"] = "PLAINTEXT://" + HostPort(s.AdvertisedHost, s.AdvertisedPort)
	}
	if s.Rack != "" {
		m["broker.rack"] = s.Rack
	}
	return m
}

// Notice is a log line about the settings, to be written once at start.
type Notice struct {
	Level   slog.Level
	Message string
	Attrs   []slog.Attr
	// SetupIgnored marks a warning about a setup for Kafka that may well be harmless.
	SetupIgnored bool
}

// AdviceKey is the attribute of a Notice that says what to do.
const AdviceKey = "advice"

// Role is a node's part in its cluster.
type Role int

// The roles.
const (
	Combined       Role = iota // it holds partitions, and votes on metadata as needed
	ControllerOnly             // it votes, and has neither partitions nor clients
	BrokerOnly                 // it joins through Peers or Join, without a vote
)

// Joins reports whether a blank node asks a running cluster to admit it.
func (s *Settings) Joins() bool { return s.Join != "" || s.Role == BrokerOnly }

// ConsoleMode says what the web console and its API may do.
type ConsoleMode string

// The modes of the console.
const (
	ConsoleOn       ConsoleMode = "on"
	ConsoleReadOnly ConsoleMode = "read-only"
	ConsoleOff      ConsoleMode = "off"
)

// ConsoleOIDC is the console's client at the identity provider. It is zero if there is none.
type ConsoleOIDC struct {
	ClientID, ClientSecret string
	Scopes                 []string
	Audience               string
}
