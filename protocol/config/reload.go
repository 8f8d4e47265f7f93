package config

import (
	"crypto/subtle"
	"strings"
)

// isStoreKey reports whether a key describes a key store or a trust store.
func isStoreKey(key string) bool {
	return strings.HasPrefix(key, "ssl.keystore.") || strings.HasPrefix(key, "ssl.truststore.") ||
		strings.HasPrefix(key, "ssl.key.")
}

// ReloadedListener returns the name of a TLS listener if the config sets one of its key store or trust store settings to
// the current value, and "" otherwise. In Kafka, such a no-op change requests a reload of the stores.
func (b *Broker) ReloadedListener(name, text string) string {
	listener, _, key := SplitListenerKey(name)
	if b.settings == nil || !isStoreKey(key) {
		return ""
	}
	_, v, err := acceptBroker(name, text)
	all, _ := b.settings.Listeners()
	for _, l := range all {
		if err != nil || !l.Protocol.TLS() || !strings.EqualFold(l.Name, listener) {
			continue
		}
		// Accept any store type, since the format is detected from the content.
		if strings.HasSuffix(key, ".type") || subtle.ConstantTimeCompare([]byte(l.Setting(key).Value), []byte(v.text)) == 1 {
			return l.Name
		}
	}
	return ""
}

// reloadHint returns what to do instead of altering the setting of a store, or "".
func reloadHint(name string) string {
	if _, _, key := SplitListenerKey(name); !isStoreKey(key) && !isStoreKey(name) {
		return ""
	}
	return "; a store's path and passwords are fixed at start: replace the file, and the node reloads it"
}
