package config

import (
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Given has the sources of the settings. Flags have precedence over the environment, the environment over
// the config file, and the file over defaults.
type Given struct {
	Mode     Mode
	Flags    map[string]string                 // those given on the command line, by names without dashes
	Env      func(name string) string          // returns "" if it is not set
	ReadFile func(name string) ([]byte, error) // for --config
}

// Load reads and checks all settings. An error names the flag, variable or line, and says what to do
// about it.
func Load(g Given) (*Settings, error) {
	l := &loader{given: g, options: map[string]setting{}, properties: map[string]setting{}, s: &Settings{Mode: g.Mode}}
	if err := l.readFile(); err != nil {
		return nil, err
	}
	if err := l.refuseClusterOptions(); err != nil {
		return nil, err
	}
	l.node()
	l.clients()
	l.observe()
	if g.Mode == RaftCluster {
		l.cluster()
	}
	for _, step := range loadSteps {
		step(l)
	}
	if len(l.problems) == 0 {
		l.ports()
	}
	if len(l.problems) > 0 {
		return nil, errors.Join(l.problems...)
	}
	b, err := EffectiveBroker(l.s, nil, nil)
	if err == nil {
		err = b.Groups.Defaults.contradiction("group.")
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", l.s.ConfigFile, err)
	}
	return l.s, nil
}

type loader struct {
	given      Given
	options    map[string]setting // those that the config file sets or implies, by option name
	properties map[string]setting // Kafka's broker configs, by name
	// controller is the name of the controller listener, or "". Its address is the Raft address, and
	// property omits it from listeners and advertised.listeners.
	controller string
	s          *Settings
	problems   []error
}

func (l *loader) readFile() error {
	name, origin := l.value("config")
	l.s.ConfigFile = name
	switch {
	case origin == "":
		return nil
	case name == "":
		return fmt.Errorf(emptyText, origin)
	}
	raw, err := l.given.ReadFile(name)
	if err != nil {
		return fmt.Errorf("%s: %w", origin, err)
	}
	lines, err := parseFile(string(raw))
	var options map[string]line
	if err == nil {
		options, l.s.Kafka, err = sortFile(lines)
	}
	if err != nil {
		return fmt.Errorf("%s:\n%w", name, err)
	}
	fromFile := func(v line) setting {
		return setting{v.value, fmt.Sprintf("%s (%s line %d)", v.key, name, v.number), rankFile}
	}
	for option, v := range options {
		l.options[option] = fromFile(v)
	}
	for _, v := range lines {
		l.properties[v.key] = fromFile(v)
	}
	return nil
}

// setting is a value and where it was set.
type setting struct {
	value  string
	origin string // for messages: the flag, the variable, or the key with its file and line
	rank   int    // the higher one has precedence; 0: not set
}

// The ranks of the sources.
const (
	rankFile = iota + 1
	rankKafkaEnv
	rankEnv
	rankOverride
	rankFlag
)

// option returns an option's setting with the highest precedence.
func (l *loader) option(name string) setting {
	if v, ok := l.given.Flags[name]; ok {
		return setting{v, "--" + name, rankFlag}
	}
	env := FindOption(name).Env
	if v := l.given.Env(env); v != "" {
		return setting{v, env, rankEnv}
	}
	return l.options[name]
}

// value returns the text of an option and where it was set. Both are empty if it is not set.
func (l *loader) value(name string) (text, origin string) {
	s := l.option(name)
	return s.value, s.origin
}

// rank returns the precedence of the source that an option was set by, 0 if it is not set.
func (l *loader) rank(name string) int { return l.option(name).rank }

// property returns the setting of a Kafka broker config with the highest precedence.
func (l *loader) property(name string) (setting, bool) {
	s, ok := l.properties[name]
	return s, ok
}

// imply sets an option to a value that follows from a broker config, unless a source with a higher
// precedence sets it.
func (l *loader) imply(option, value string, from setting) {
	switch old := l.options[option]; {
	case old.rank == from.rank && old.value != value:
		l.fail("%s and %s both set --%s; remove one of them", from.origin, old.origin, option)
	case old.rank < from.rank:
		l.options[option] = setting{value, from.origin, from.rank}
	}
}

func (l *loader) fail(format string, args ...any) {
	l.problems = append(l.problems, fmt.Errorf(format, args...))
}

// emptyText is the error for an empty value. It most likely comes from an unset variable in a script.
const emptyText = "%s is empty: give a value, or leave the option out"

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
		l.fail("%s: %q is none of %s", origin, v, strings.Join(allowed, ", "))
	}
	return v
}

func (l *loader) port(name string, low, def int) int {
	v, origin := l.value(name)
	if origin == "" {
		return def
	}
	n, err := parsePort(v, low)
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
		l.fail("%s: %q is neither true nor false", origin, v)
	}
	return b
}

// refuseClusterOptions returns an error if a standalone node was given options for a cluster. Otherwise
// it would silently run alone.
func (l *loader) refuseClusterOptions() error {
	if l.given.Mode == RaftCluster {
		return nil
	}
	for _, o := range Options {
		if !o.Raft {
			continue
		}
		if _, origin := l.value(o.Name); origin != "" {
			return fmt.Errorf("multi-node needs raft-cluster: %s is set, but this would run standalone; use\n  %s",
				origin, CommandLine("raft-cluster", l.given.Flags))
		}
	}
	return nil
}

func (l *loader) node() {
	s := l.s
	s.NodeID = -1
	if v, origin := l.value("node-id"); origin != "" {
		n, err := strconv.ParseInt(v, 10, 32)
		if err != nil || n < 0 {
			l.fail("%s: %q is not a node id (0 to 2147483647)", origin, v)
		} else {
			s.NodeID = int32(n)
		}
	} else if s.Mode == RaftCluster {
		flags := map[string]string{"node-id": "1"}
		for k, v := range l.given.Flags {
			flags[k] = v
		}
		l.fail("raft-cluster needs --node-id, a number of its own for each node, for example\n  %s", CommandLine("raft-cluster", flags))
	}
	s.DataDir = l.text("data-dir")
	s.DataDirGiven = s.DataDir != ""
	if s.DataDir == "" {
		if s.DataDir = "./data"; s.Mode == RaftCluster {
			s.DataDir = "./data/node-" + strconv.Itoa(int(s.NodeID))
		}
	}
	s.FileMetadata = l.boolean("file-metadata")
	s.FaultInjection = l.boolean("enable-fault-injection")
	s.Rack, _ = l.value("rack")
	s.ClusterSecret = l.text("cluster-secret")
}

func (l *loader) observe() {
	s := l.s
	def := s.KafkaPort + 4000
	if s.Mode == Standalone && s.KafkaPort == 9092 {
		def = 9093
	}
	s.MetricsPort = l.port("metrics-port", 0, def)
	if s.MetricsPort > 65535 {
		l.fail("--metrics-port: its default, --kafka-port + 4000 = %d, is not a port; choose one, or 0 for none", s.MetricsPort)
	}
	s.LogLevel = l.oneOf("log-level", "info", "debug", "info", "warn", "error")
	s.LogFormat = l.oneOf("log-format", "text", "text", "json")
}

func (l *loader) cluster() {
	s := l.s
	s.Bootstrap = l.boolean("bootstrap")
	addr, origin := l.value("raft-addr")
	if origin == "" {
		addr, origin = "0.0.0.0:5001", "--raft-addr"
	}
	host, port, err := splitAddress(addr)
	switch {
	case err != nil:
		l.fail("%s: %w; use address:port", origin, err)
	case port == 0:
		l.fail("%s: %q has no port; use address:port", origin, addr)
	}
	s.RaftAddr = hostPort(host, port)
	for _, name := range []string{"peers", "join", "lost-directory"} {
		l.text(name) // refuses empty values: with them, a node would create a cluster of its own instead of joining one
	}
	text, origin := l.value("peers")
	if s.Peers, err = ParsePeers(text); err != nil {
		l.fail("%s: %w; use for example 2@host:5001,3@host:5001", origin, err)
	}
	if join, origin := l.value("join"); join != "" {
		host, port, err := splitAddress(join)
		switch {
		case err != nil || host == "" || port == 0:
			l.fail("%s: %q is no address of another node; use host:port, its --raft-addr", origin, join)
		case s.Bootstrap || len(s.Peers) > 0:
			l.fail("%s: a node that joins a cluster has neither --bootstrap nor --peers", origin)
		}
		s.Join = hostPort(host, port)
	}
	lost, from := l.value("lost-directory")
	if id, err := hex.DecodeString(lost); err != nil || len(id) != 0 && len(id) != 16 {
		l.fail("%s: %q is no id of a data directory; use the one that the node's log names", from, lost)
	}
	s.LostDirectory = strings.ToLower(lost)
	for _, p := range s.Peers {
		switch {
		case p.ID == s.NodeID:
			l.fail("%s: node %d is this node itself (--node-id); list the other nodes only", origin, p.ID)
		case p.Addr == s.RaftAddr:
			l.fail("%s: %d@%s is this node's own --raft-addr; list the other nodes only", origin, p.ID, p.Addr)
		}
	}
}

// ports checks that the node's listeners have different ports, and that fault injection has the metrics
// port that it needs.
func (l *loader) ports() {
	s := l.s
	if s.FaultInjection && s.MetricsPort == 0 {
		l.fail("--enable-fault-injection: faults are asked for at the metrics port, and --metrics-port 0 means none; choose a port")
	}
	if s.MetricsPort == s.KafkaPort {
		l.fail("--metrics-port and --kafka-port are both %d; change one", s.KafkaPort)
	}
	if s.Mode != RaftCluster {
		return
	}
	_, raft, _ := splitAddress(s.RaftAddr)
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
		for _, o := range Options {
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

func flagText(o *Option, v string) []string {
	switch {
	case o.Type == TypeBoolean && v == "true":
		return []string{"--" + o.Name}
	case o.Type == TypeBoolean:
		return []string{"--" + o.Name + "=" + v}
	case o.Type == TypePassword:
		return []string{"--" + o.Name, "…"}
	}
	return []string{"--" + o.Name, quote(v)}
}

// quote quotes a value for a shell, if necessary.
func quote(v string) string {
	if v != "" && strings.Trim(v, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./:,@%+=") == "" {
		return v
	}
	return "'" + strings.ReplaceAll(v, "'", `'\''`) + "'"
}
