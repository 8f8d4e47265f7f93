package loader

import (
	"log/slog"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/xrash/smetrics"

	"chronik/protocol/config"
)

// Env returns the value of an environment variable, or "".
func (g Given) Env(name string) string {
	for _, e := range slices.Backward(g.Environ) {
		if n, v, _ := strings.Cut(e, "="); n == name {
			return v
		}
	}
	return ""
}

type variable struct{ name, value string }

// variables returns the variables with a prefix, sorted by name.
func (g Given) variables(prefix string) (out []variable) {
	all := map[string]string{}
	for _, e := range g.Environ {
		if name, v, _ := strings.Cut(e, "="); strings.HasPrefix(name, prefix) {
			all[name] = v
		}
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		out = append(out, variable{name, all[name]})
	}
	return out
}

var (
	serviceLinkName  = regexp.MustCompile(`_(SERVICE_(HOST|PORT(_\w+)?)|PORT_\d+_(TCP|UDP|SCTP)(_[A-Z]+)?)$`)
	serviceLinkValue = regexp.MustCompile(`^(tcp|udp|sctp)://`)
)

// serviceLink reports whether Kubernetes injected the variable for a service, such as CHRONIK_KAFKA_PORT for one
// named chronik-kafka.
func (v variable) serviceLink() bool {
	return serviceLinkName.MatchString(v.name) ||
		(strings.HasSuffix(v.name, "_PORT") && serviceLinkValue.MatchString(v.value))
}

// otherVariables are the prefixes of variables that the program reads outside this package: the credentials of
// commands, and those for tests.
var otherVariables = []string{"CHRONIK_CLIENT_", "CHRONIK_TEST_", "CHRONIK_FAILPOINT"}

func (l *loader) readChronikVariables() {
	var used, links []string
	for _, v := range l.given.variables("CHRONIK_") {
		at := slices.IndexFunc(config.Options, func(o config.Option) bool { return o.Env == v.name })
		switch {
		case v.value == "" || v.name == packagedDirVariable || v.name == imageVariable:
		case v.serviceLink():
			links = append(links, v.name)
		case at >= 0:
			if l.rank(config.Options[at].Name) < rankEnv {
				l.options[config.Options[at].Name] = setting{v.value, v.name, rankEnv}
				used = append(used, v.name)
			} else {
				l.notice(slog.LevelInfo, "variable overridden by the command line", slog.String("setting", v.name))
			}
		case !slices.ContainsFunc(otherVariables, func(p string) bool { return strings.HasPrefix(v.name, p) }):
			l.warnUnused("ignoring unknown variable", v.name, nearestVariable(v.name))
		}
	}
	if len(links) > 0 {
		l.notice(slog.LevelInfo, "ignoring Kubernetes service variables",
			slog.String("settings", strings.Join(links, ",")))
	}
	l.addSource(used)
}

// addSource names variables as a source of the settings.
func (l *loader) addSource(names []string) {
	if len(names) > 0 {
		l.s.Sources = append(l.s.Sources, strings.Join(names, " "))
	}
}

// nearestVariable returns the variable that an unknown CHRONIK_* variable probably means, or "".
func nearestVariable(name string) string {
	name = strings.TrimPrefix(name, "CHRONIK_")
	key := keyOfVariable(name)
	if o := config.FindOption(strings.ReplaceAll(key, ".", "-")); o != nil {
		return o.Env
	}
	if config.IsBrokerConfig(key) {
		return "KAFKA_" + name
	}
	var names []string
	for _, o := range config.Options {
		names = append(names, strings.TrimPrefix(o.Env, "CHRONIK_"))
	}
	if len(name) <= maxKeyLength && config.Nearest(name, names) != "" {
		return "CHRONIK_" + config.Nearest(name, names)
	}
	return ""
}

// listenerSpellings repairs the names inside listener.name.* keys that a variable's single underscores break up.
var listenerSpellings = strings.NewReplacer("name.sasl.ssl.", "name.sasl_ssl.",
	"name.sasl.plaintext.", "name.sasl_plaintext.", "scram.sha.256.", "scram-sha-256.",
	"scram.sha.512.", "scram-sha-512.")

// keyOfVariable maps a variable's name, without its prefix, to a key as Kafka's Docker image does.
func keyOfVariable(name string) string {
	key := strings.NewReplacer("___", "-", "__", "_", "_", ".").Replace(strings.ToLower(name))
	if strings.HasPrefix(key, "listener.name.") {
		return listenerSpellings.Replace(key)
	}
	return key
}

// clientKeys are the broker configs that are also configs of Kafka clients, besides most of ssl.* and sasl.*.
var clientKeys = strings.Fields(`compression.gzip.level compression.lz4.level compression.type compression.zstd.level
	config.providers connections.max.idle.ms fetch.max.bytes message.max.bytes metric.reporters metrics.num.samples
	metrics.recording.level metrics.sample.window.ms request.timeout.ms security.providers
	socket.connection.setup.timeout.max.ms socket.connection.setup.timeout.ms socket.receive.buffer.bytes
	socket.send.buffer.bytes`)

// isTLSOrSASLKey reports whether a key configures TLS or SASL, in a client or in a broker.
func isTLSOrSASLKey(key string) bool {
	return strings.HasPrefix(key, "ssl.") || strings.HasPrefix(key, "sasl.") || key == "security.providers"
}

// brokerOnly matches the ssl.* and sasl.* keys that no client has.
var brokerOnly = regexp.MustCompile(
	`^(ssl\.(client\.auth|principal\.|allow\.)|sasl\.(enabled\.|mechanism\.|server\.|kerberos\.principal\.to))`)

// readKafkaVariables reads KAFKA_* and KAFKA_CFG_*, which has precedence. Any program in the same shell may have
// set a KAFKA_* variable, so an unknown one is never an error. It returns those that configure TLS or SASL and
// may be a client's.
func (l *loader) readKafkaVariables() (shared map[string]setting) {
	shared = map[string]setting{}
	var used, unused []string
	for _, v := range l.given.variables("KAFKA_") {
		name, explicit := strings.CutPrefix(strings.TrimPrefix(v.name, "KAFKA_"), "CFG_")
		key := keyOfVariable(name)
		known, p := config.IsBrokerConfig(key), setting{strings.TrimSpace(v.value), v.name, rankKafkaEnv}
		if text, ok := unescape(p.value); ok { // the images write the value into a properties file
			p.value = text
		}
		switch {
		case v.serviceLink() || isSecretVariable(v.name) || (p.value == "" && (explicit || !config.EmptyIsAValue(key))):
			continue
		case !explicit && l.given.Env("KAFKA_CFG_"+name) != "":
			unused = append(unused, v.name)
			continue
		case !known && config.FindOption(key) != nil, !explicit && (key == "port" || key == "host.name"):
			unused = append(unused, v.name)
			continue
		case explicit || strings.HasPrefix(key, "listener.name."):
		case !known:
			if near := nearestKey(key); config.IsBrokerConfig(near) && isTypo(key, near) {
				l.warnUnused("ignoring unknown variable", v.name, near)
			} else {
				unused = append(unused, v.name)
			}
			continue
		case isTLSOrSASLKey(key) && !brokerOnly.MatchString(key):
			shared[key] = p
			continue
		case slices.Contains(clientKeys, key) && !providerReference.MatchString(p.value):
			if err := config.CheckStatic(key, p.value).Err; err != nil {
				l.notice(slog.LevelWarn, "ignoring variable that is not valid for a broker",
					slog.String("setting", v.name), slog.String("error", err.Error()))
				continue
			}
		}
		l.put(key, p)
		if known {
			used = append(used, v.name)
		}
	}
	if len(unused) > 0 {
		l.notice(slog.LevelInfo, "ignoring variables that are not broker settings",
			slog.String("settings", strings.Join(unused, ",")))
	}
	l.addSource(used)
	return shared
}

// putSharedVariables applies the TLS and SASL variables that clients have, too. Unless a listener uses TLS or SASL,
// they protect nothing here and are taken to be a client's.
func (l *loader) putSharedVariables(shared map[string]setting) {
	secured := l.hasSecuredListener()
	var names []string
	for _, key := range slices.Sorted(maps.Keys(shared)) {
		names = append(names, shared[key].origin)
		if secured {
			l.put(key, shared[key])
		}
	}
	if secured {
		l.addSource(names)
	} else if len(names) > 0 {
		l.notice(slog.LevelWarn, "ignoring TLS and SASL variables: no listener uses TLS or SASL",
			slog.String("settings", strings.Join(names, ",")))
	}
}

func (l *loader) hasSecuredListener() bool {
	return slices.ContainsFunc(config.Elements(l.properties["listeners"].value), func(entry string) bool {
		protocol := l.protocolOf(listenerName(entry))
		return protocol == "SSL" || strings.HasPrefix(protocol, "SASL_")
	})
}

// isTypo reports whether word differs from name by no more than a slip of the fingers.
func isTypo(word, name string) bool {
	return len(word) > 8 && smetrics.WagnerFischer(word, name, 1, 1, 1) <= 2
}
