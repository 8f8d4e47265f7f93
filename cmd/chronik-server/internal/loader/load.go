package loader

import (
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"chronik/protocol/config"
)

// Given has the sources of the settings. Their precedence, from the highest: Flags, Overrides, CHRONIK_* variables,
// KAFKA_CFG_* and KAFKA_* variables, the config file.
type Given struct {
	Mode config.Mode
	// ExplicitMode is set if a command chose Mode. Otherwise controller.quorum.voters may choose RaftCluster.
	ExplicitMode bool
	Flags        map[string]string // those given on the command line, by names without dashes
	Overrides    []string          // KEY=VALUE
	Environ      []string          // NAME=VALUE
	Hostname     string
	ReadFile     func(name string) ([]byte, error)
	EvalSymlinks func(name string) (string, error) // nil: there are none
	// Claim reserves a data directory for this process. It fails if the directory cannot be created, or with ErrClaimed.
	// If it is nil, all directories are available.
	Claim func(dir string) error
}

// Load reads and checks all settings. An error names the flag, variable or line, and says what to do
// about it.
func Load(g Given) (*config.Settings, error) {
	l := newLoader(g)
	return l.providers.redacted(l.load())
}

// DataDir returns the data directory that Load would choose, even if other settings are invalid.
func DataDir(g Given) (string, error) {
	l := newLoader(g)
	if err := l.readSources(); err != nil {
		_, err = l.providers.redacted(nil, err)
		return "", err
	}
	l.classify()
	l.kraft()
	l.node()
	return l.s.DataDir, nil
}

func newLoader(g Given) *loader {
	return &loader{given: g, options: map[string]setting{}, properties: map[string]setting{},
		resolved: map[string]setting{}, s: &config.Settings{Mode: g.Mode}}
}

func (l *loader) load() (*config.Settings, error) {
	if err := l.readSources(); err != nil {
		return nil, err
	}
	if err := l.refuseZooKeeperCluster(); err != nil {
		return nil, err
	}
	l.classify()
	l.retiredAddresses()
	l.kraft()
	if len(l.problems) > 0 {
		return nil, errors.Join(l.problems...)
	}
	if err := l.refuseClusterOptions(); err != nil {
		return nil, err
	}
	l.keepProperties()
	l.node()
	l.requireInitSettings()
	if l.s.Role == config.ControllerOnly {
		l.dedicatedController()
	} else {
		l.clients()
		l.keepAdvertisedPort()
	}
	l.observe()
	if l.s.Mode == config.RaftCluster {
		l.cluster()
	}
	l.console()
	l.checkListeners()
	l.objectStore()
	l.restore()
	l.security()
	l.tiering()
	if len(l.problems) == 0 {
		l.ports()
	}
	if len(l.problems) > 0 {
		return nil, errors.Join(l.problems...)
	}
	if err := config.ValidateStatic(l.s); err != nil {
		return nil, fmt.Errorf("settings from %s: %w", strings.Join(l.s.Sources, ", "), err)
	}
	return l.s, nil
}

type loader struct {
	given      Given
	options    map[string]setting // by option name
	properties map[string]setting // by key
	// controller is the name of the controller listener, or "". Its address is the Raft address, and
	// properties omits it from listeners and advertised.listeners.
	controller string
	s          *config.Settings
	problems   []error
	providers  providers
	resolved   map[string]setting // the properties whose references were replaced

	initSettingsErr error // why initSettingsFile was not read in the image
}

func (l *loader) fail(format string, args ...any) {
	l.problems = append(l.problems, fmt.Errorf(format, args...))
}

// emptyText is the error for an empty value. It most likely comes from an unset variable in a script.
const emptyText = "%s is empty; set a value or remove it"

// text returns an option's value, or "" if it is not set. An empty value is an error.
func (l *loader) text(name string) string {
	v, origin := l.value(name)
	if v == "" && origin != "" {
		l.fail(emptyText, origin)
	}
	return v
}

func (l *loader) oneOf(name, def string, allowed ...string) string {
	v, origin := l.value(name)
	if origin == "" {
		return def
	}
	if v = strings.ToLower(v); !slices.Contains(allowed, v) {
		l.fail("%s: invalid value %q; use one of %s", origin, v, strings.Join(allowed, ", "))
	}
	return v
}

func (l *loader) port(name string, low, def int) int {
	v, origin := l.value(name)
	if origin == "" {
		return def
	}
	n, err := config.ParsePort(v, low)
	if err != nil {
		l.fail("%s: %w", origin, err)
	}
	return n
}

func (l *loader) boolean(name string) bool {
	v, origin := l.value(name)
	if origin == "" {
		return false
	}
	b, err := strconv.ParseBool(v)
	if err != nil {
		l.fail("%s: invalid value %q; use true or false", origin, v)
	}
	return b
}

// refuseClusterOptions returns an error if a standalone node was given options for a cluster. Otherwise
// it would silently run alone.
func (l *loader) refuseClusterOptions() error {
	if l.s.Mode == config.RaftCluster {
		return nil
	}
	for _, o := range config.Options {
		if !o.Raft {
			continue
		}
		if _, origin := l.value(o.Name); origin != "" {
			return fmt.Errorf("multi-node needs raft-cluster: %s is set, but the node would run standalone; use\n  %s",
				origin, CommandLine("raft-cluster", l.given.Flags))
		}
	}
	return nil
}

func (l *loader) node() {
	s := l.s
	s.NodeID = -1
	if v, origin := l.value("node-id"); origin != "" {
		if id, err := parseNodeID(v, l.given.Hostname); err != nil {
			l.fail("%s: %w", origin, err)
		} else {
			s.NodeID = id
		}
	} else if s.Mode == config.RaftCluster {
		flags := map[string]string{"node-id": "1"}
		for k, v := range l.given.Flags {
			flags[k] = v
		}
		l.fail("raft-cluster needs --node-id, unique for each node; for example\n  %s", CommandLine("raft-cluster", flags))
	}
	l.dataDir()
	l.checkCordon()
	l.checkZooKeeperBroker()
	s.FileMetadata = l.boolean("file-metadata")
	s.FaultInjection = l.boolean("enable-fault-injection")
	s.Rack, _ = l.value("rack")
	s.ClusterSecret = l.text("cluster-secret")
}

func (l *loader) observe() {
	s := l.s
	def := s.KafkaPort + 4000
	if s.Mode == config.Standalone && s.KafkaPort == 9092 && !l.listensOn(9093) {
		def = 9093
	}
	if s.Role == config.ControllerOnly {
		def = 0
	}
	s.MetricsPort = l.port("metrics-port", 0, def)
	if s.MetricsPort > 65535 {
		l.fail("--metrics-port: the default, --kafka-port + 4000 = %d, is out of range; set a port, or 0 to disable HTTP", s.MetricsPort)
	}
	s.RegistryPort = l.port("schema-registry-port", 0, 0)
	if s.Role != config.ControllerOnly { // it serves no clients, but may share the brokers' settings
		s.RESTProxy, s.RESTProxyPort = l.boolean("rest-proxy"), l.port("rest-proxy-port", 0, 0)
		s.RESTConfluent = l.boolean("rest-proxy-confluent")
	}
	s.LogLevel = l.oneOf("log-level", "info", "debug", "info", "warn", "error")
	s.LogFormat = l.oneOf("log-format", "text", "text", "json")
}

func (l *loader) cluster() {
	s := l.s
	s.Bootstrap = l.boolean("bootstrap")
	l.templateDefaults()
	l.brokerDefaults()
	addr, origin := l.value("raft-addr")
	if origin == "" {
		addr, origin = "0.0.0.0:5001", "--raft-addr"
	}
	host, port, err := config.SplitAddress(addr)
	switch {
	case err != nil:
		l.fail("%s: %w; use ADDR:PORT", origin, err)
	case port == 0:
		l.fail("%s: invalid address %q: missing port; use ADDR:PORT", origin, addr)
	}
	s.RaftAddr = config.HostPort(host, port)
	for _, name := range []string{"peers", "join", "lost-directory"} {
		l.text(name) // refuses empty values: with them, a node would create a cluster of its own instead of joining one
	}
	l.peers()
	lost, from := l.value("lost-directory")
	if id, err := hex.DecodeString(lost); err != nil || len(id) != 0 && len(id) != 16 {
		l.fail("%s: invalid directory id %q; use the one from the node's log", from, lost)
	}
	s.LostDirectory = strings.ToLower(lost)
}

// peers reads --peers and --join. With both, the nodes that --peers lists found the cluster, and any other joins it.
func (l *loader) peers() {
	s := l.s
	text, origin := l.value("peers")
	all, err := config.ParsePeers(text)
	if err != nil {
		l.fail("%s: %w; example: 1@host1:5001,2@host2:5001,3@host3:5001", origin, err)
	}
	for _, p := range all {
		switch {
		case p.ID == s.NodeID:
		case p.Addr == s.RaftAddr:
			l.fail("%s: %d@%s is the --raft-addr of this node, whose id is %d; correct one of the ids", origin, p.ID, p.Addr, s.NodeID)
		default:
			s.Peers = append(s.Peers, p)
		}
	}
	join, origin := l.value("join")
	if join == "" {
		return
	}
	host, port, err := config.SplitAddress(join)
	switch {
	case err != nil || host == "" || port == 0:
		l.fail("%s: invalid address %q; use HOST:PORT, the --raft-addr of a member", origin, join)
	case s.Bootstrap && len(all) == 0:
		l.fail("%s and --bootstrap exclude each other, unless --peers lists the founding nodes", origin)
	case len(s.Peers) == len(all):
		s.Join, s.Peers, s.Bootstrap = config.HostPort(host, port), nil, false
	}
}

// ports checks that the node's listeners have different ports, and that fault injection has the metrics
// port that it needs.
func (l *loader) ports() {
	s := l.s
	if s.FaultInjection && s.MetricsPort == 0 {
		l.fail("--enable-fault-injection needs the HTTP port, which --metrics-port 0 disables; set a port")
	}
	if s.MetricsPort != 0 && s.MetricsPort == s.KafkaPort {
		l.fail("--metrics-port and --kafka-port are both %d; change one", s.KafkaPort)
	}
	_, raft, _ := config.SplitAddress(s.RaftAddr)
	taken := map[int]string{s.KafkaPort: "--kafka-port", s.MetricsPort: "--metrics-port", raft: "--raft-addr"}
	if other := taken[s.RegistryPort]; other != "" && s.RegistryPort != 0 {
		l.fail("--schema-registry-port and %s both use port %d; change one", other, s.RegistryPort)
	}
	taken[s.RegistryPort] = "--schema-registry-port"
	if other := taken[s.RESTProxyPort]; other != "" && s.RESTProxyPort != 0 {
		l.fail("--rest-proxy-port and %s both use port %d; change one", other, s.RESTProxyPort)
	}
	if s.RESTProxy && s.MetricsPort == 0 {
		l.fail("--rest-proxy needs the HTTP port, which --metrics-port 0 disables; set a port, or use --rest-proxy-port instead")
	}
	if s.Mode != config.RaftCluster {
		return
	}
	if raft == s.KafkaPort {
		l.fail("--raft-addr and --kafka-port both use port %d; change one", raft)
	}
	if raft == s.MetricsPort {
		l.fail("--raft-addr and --metrics-port both use port %d; change one", raft)
	}
}

// CommandLine returns a command line: global options, the command and its own options, each in the order
// of --help.
func CommandLine(command string, flags map[string]string) string {
	parts := []string{"chronik-server"}
	add := func(raft bool) {
		for _, o := range config.Options {
			if v, ok := flags[o.Name]; ok && o.Raft == raft {
				parts = append(parts, flagText(&o, v)...)
			}
		}
	}
	add(false)
	if command != "" {
		parts = append(parts, command)
	}
	add(true)
	return strings.Join(parts, " ")
}

func flagText(o *config.Option, v string) []string {
	switch {
	case o.Type == config.TypeBoolean && v == "true":
		return []string{"--" + o.Name}
	case o.Type == config.TypeBoolean:
		return []string{"--" + o.Name + "=" + v}
	case o.Type == config.TypePassword:
		return []string{"--" + o.Name, "…"}
	}
	return []string{"--" + o.Name, config.Quote(v)}
}
