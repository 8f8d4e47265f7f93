package config

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Recorded is the part of a node's effective configuration that a restore point stores, since the config file may be
// lost with the node.
type Recorded struct {
	// TopicDefaults holds the values of the topic configs that a topic does not set itself.
	TopicDefaults map[string]string `json:"TopicDefaults,omitempty"`
	// Static names the node's static settings. Their values are omitted, since they may be secret.
	Static []string `json:"Static,omitempty"`
	// These decide what is deleted, and have no topic config.
	OffsetsRetentionMinutes int64 `json:"OffsetsRetentionMinutes,omitempty"`
	CleanerDisabled         bool  `json:"CleanerDisabled,omitempty"`
	// Authorizer is true if the static settings enforce ACLs, and Login if a listener authenticates its clients.
	Authorizer bool `json:"Authorizer,omitempty"`
	Login      bool `json:"Login,omitempty"`
}

const (
	keyOffsetsRetention = "offsets.retention.minutes"
	keyCleanerEnable    = "log.cleaner.enable"
)

// keepLimits are the topic configs of which a higher value, or a negative one, keeps more records.
var keepLimits = []string{"retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms"}

// IsSet reports whether one of some broker configs has a static or dynamic value.
func (b *Broker) IsSet(names ...string) bool {
	return slices.ContainsFunc(b.from.values(names), func(s Synonym) bool { return s.Source != SourceDefault })
}

// Record returns the configuration for a restore point.
func (b *Broker) Record() *Recorded {
	r := &Recorded{TopicDefaults: map[string]string{}, Static: sortedKeys(b.from.static),
		OffsetsRetentionMinutes: int64(b.OffsetsRetention.Minutes()), CleanerDisabled: !b.CleanerEnabled,
		Authorizer: b.from.static["authorizer.class.name"] != "", Login: b.settings != nil && b.settings.authenticates()}
	if b.from.values([]string{OffsetsRetention})[0].Source == SourceDynamicDefaultBroker {
		r.OffsetsRetentionMinutes = 0 // it is restored with the metadata, so no node has to set it
	}
	for i := range topicRows {
		if t := &topicRows[i]; t.topic != nil && len(synonymsOf(t.name)) > 0 {
			r.TopicDefaults[t.name] = b.from.topicDefault(t)
		}
	}
	return r
}

// authenticates reports whether a listener authenticates its clients.
func (s *Settings) authenticates() bool {
	listeners, _ := s.Listeners() // checked at start
	return slices.ContainsFunc(listeners, func(l Listener) bool {
		clientAuth := l.Setting("ssl.client.auth").Value
		return l.Protocol.SASL() || (l.Protocol.TLS() && strings.EqualFold(clientAuth, "required"))
	})
}

// Overrides returns the topic configs that preserve the recorded defaults for a topic restored on b. A default that is
// explicitly set on b wins, unless it could delete more data. r is nil if the restore point recorded no configuration;
// retention time is then unlimited, unless b sets it.
func (r *Recorded) Overrides(b *Broker) map[string]string {
	out := map[string]string{}
	if r == nil {
		if !b.IsSet(synonymsOf("retention.ms")...) {
			out["retention.ms"] = "-1"
		}
		return out
	}
	for name, now := range b.Record().TopicDefaults {
		was, known := r.TopicDefaults[name]
		deletesMore := name == "cleanup.policy" || (slices.Contains(keepLimits, name) && limitOf(now) < limitOf(was))
		if known && was != now && (deletesMore || !b.IsSet(synonymsOf(name)...)) {
			out[name] = was
		}
	}
	return out
}

func limitOf(text string) int64 {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && n >= 0 {
		return n
	}
	return never
}

// Check returns an error if b leaves a broker-only config unset whose default would delete data that the recorded node kept.
func (r *Recorded) Check(b *Broker) error {
	const lost = "the cluster ran with %s=%v, and the default would delete %s; set it on every node, to any value"
	const offsets, cleaner = keyOffsetsRetention, keyCleanerEnable
	switch {
	case r == nil:
	case r.OffsetsRetentionMinutes > int64(b.OffsetsRetention.Minutes()) && !b.IsSet(offsets):
		return fmt.Errorf(lost, offsets, r.OffsetsRetentionMinutes, "group offsets")
	case r.CleanerDisabled && !b.IsSet(cleaner):
		return fmt.Errorf(lost, cleaner, false, "records of compacted topics")
	}
	return nil
}

// CheckAccess returns an error if a node lacks the access control of the recorded node. If r is nil, the cluster is
// assumed to have enforced ACLs if the restore point contains any.
func (r *Recorded) CheckAccess(now *Excerpt, hasACLs bool) error {
	if r == nil {
		r = &Recorded{Authorizer: hasACLs}
	}
	switch {
	case r.Authorizer && !now.Authorizer:
		return errors.New("the cluster enforced ACLs, and this node would not; set authorizer.class.name and super.users")
	case r.Login && !now.Login:
		return errors.New("the cluster authenticated its clients, and this node would not; set its listeners again")
	}
	return nil
}

// Unset returns the static settings of the recorded node that a node, and its cluster's dynamic defaults, lack.
func (r *Recorded) Unset(now *Excerpt, clusterDefault map[string]string) []string {
	if r == nil {
		return nil
	}
	b := now.Effective(clusterDefault)
	return slices.DeleteFunc(slices.Clone(r.Static), func(name string) bool {
		return b.IsSet(name) || slices.Contains(now.Static, name)
	})
}

// Merge returns the union of sets of configs. Later ones have precedence.
func Merge(sets ...map[string]string) map[string]string {
	out := map[string]string{}
	for _, set := range sets {
		maps.Copy(out, set)
	}
	return out
}
