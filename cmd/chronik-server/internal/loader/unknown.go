package loader

import (
	"log/slog"
	"slices"
	"strconv"
	"strings"

	"chronik/protocol/config"
)

const (
	// maxUnknownKeys bounds the warnings and the search for similar names.
	maxUnknownKeys = 200
	maxKeyLength   = 128
)

// clientSecurityKeys are often copied from a client's file to a broker's, where Kafka ignores them.
var clientSecurityKeys = strings.Fields(`sasl.mechanism sasl.mechanisms sasl.oauthbearer.header.urlencode sasl.password
	sasl.username security.protocol`)

// isClientSecurityKey also accepts a listener's prefix, in which a variable turns the name's underscores into dots.
func isClientSecurityKey(key string) bool {
	return slices.ContainsFunc(clientSecurityKeys, func(k string) bool {
		return key == k || (strings.HasPrefix(key, listenerPrefix) && strings.HasSuffix(key, "."+k))
	})
}

// unknownKey warns about a key, as Kafka starts with unknown ones. It refuses the key if it, or the setting that
// it probably means, concerns security.
func (l *loader) unknownKey(key string, p setting) {
	if _, _, rest := config.SplitListenerKey(key); slices.Contains(config.BrokerConfigNames(), rest) && !config.LooksLikeSecurity(rest) {
		l.warnUnused("ignoring setting that applies only to the whole node", p.origin, rest)
		return
	}
	if isClientSecurityKey(key) {
		l.warnUnused("ignoring client setting; listener.security.protocol.map and sasl.enabled.mechanisms "+
			"secure a listener", p.origin, "")
		return
	}
	near := nearestKey(key)
	if !config.LooksLikeSecurity(key) && !config.LooksLikeSecurity(near) {
		l.warnUnused("ignoring unknown setting", p.origin, near)
		return
	}
	remedy := "remove it to start without it"
	if near != "" {
		remedy = "did you mean " + near + "?"
	}
	l.fail("%s: unknown setting that may concern security; %s", p.origin, remedy)
}

func (l *loader) warnUnused(message, origin, near string) {
	attrs := []slog.Attr{slog.String("setting", origin)}
	if near != "" {
		attrs = append(attrs, slog.String("did_you_mean", near))
	}
	l.notice(slog.LevelWarn, message, attrs...)
}

// nearestKey returns the known key that is most similar to key, or "".
func nearestKey(key string) string {
	if len(key) > maxKeyLength {
		return ""
	}
	key = strings.TrimLeft(strings.ToLower(key), "-")
	if rest, ok := strings.CutPrefix(key, "kafka_"); ok { // a variable, pasted into the file
		key = strings.TrimPrefix(rest, "cfg_")
	}
	key = strings.ReplaceAll(strings.TrimPrefix(key, "chronik_"), "_", ".")
	return config.Nearest(key, slices.Concat(config.BrokerConfigNames(), config.RefusedBrokerConfigs(), config.OptionNames()))
}

// shownKey returns a key as messages show it. A long run of letters is hidden: it is probably a line of a private
// key whose continuation mark is missing.
func shownKey(key string) string {
	switch {
	case len(key) > maxKeyLength || (len(key) > 24 && !strings.ContainsAny(key, "._-")):
		return "text"
	case key == "" || strings.ContainsFunc(key, func(r rune) bool { return r <= ' ' || r > '~' }):
		return strconv.QuoteToASCII(key)
	}
	return key
}
