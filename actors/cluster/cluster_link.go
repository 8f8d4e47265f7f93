package cluster

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"chronik/protocol/kafka"
	"chronik/wal"
)

// MaxExcluded bounds ClusterLink.Excluded.
const MaxExcluded = 1000

const maxLinkPattern = 16 << 10

const nameCharacters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

// ClusterLink copies topics from another cluster, its source. It needs feature level 4.
type ClusterLink struct {
	Name   string     `json:"Name"`
	Source LinkSource `json:"Source"`
	// SourceID is the source's cluster id. The link stops if another cluster answers.
	SourceID string `json:"SourceID"`
	// Chronik is set if the source is a Chronik cluster.
	Chronik bool `json:"Chronik,omitempty"`
	// Topics is a regular expression that must match a whole topic name; "" selects all but internal topics.
	Topics string `json:"Topics,omitempty"`
	// Exclude is a pattern for the topics to leave out; "" for none. It needs feature level 5.
	Exclude  string        `json:"Exclude,omitempty"`
	Registry *LinkRegistry `json:"Registry,omitempty"`
	// BytesPerSecond limits what each node fetches; 0 means no limit.
	BytesPerSecond int64 `json:"BytesPerSecond,omitempty"`
	Paused         bool  `json:"Paused,omitempty"`
	// Revision grows when an operator changes or resumes the link. Nodes then reconnect, and retry stopped partitions.
	Revision uint64 `json:"Revision"`
	// AcceptGaps is a pattern for the topics that may lack offsets although they are not compacted; "" selects none.
	AcceptGaps string `json:"AcceptGaps,omitempty"`
	// PruneAfterMs is the age at which orphaned mirrors are deleted; 0 keeps them. It needs feature level 7.
	PruneAfterMs int64 `json:"PruneAfterMs,omitempty"`
	// Forward makes new mirrors begin in the state Forwarding.
	Forward bool `json:"Forward,omitempty"`
	// Passive is set while this cluster is the primary: the link creates no mirrors, and copies no ACLs, users or schemas.
	Passive bool `json:"Passive,omitempty"`
	// Diverged is set for good once a diverged topic was set aside. Groups here may still have committed offsets that
	// refer to that topic's log.
	Diverged bool `json:"Diverged,omitempty"`
	// Excluded lists the topics that were promoted and then deleted here, oldest first.
	Excluded []ExcludedTopic `json:"Excluded,omitempty"`
	// Copied holds the sorted fingerprints of the ACLs, members, credentials, quotas and group configs that the link
	// owns.
	Copied []uint64 `json:"Copied,omitempty"`
	// HandedOver holds the sorted entries of Copied that this or earlier links owned when this cluster became the
	// primary. The link does not create those grants, members and users again. It needs feature level 6.
	HandedOver []uint64 `json:"HandedOver,omitempty"`
	// Promoted is set from a complete promotion until this cluster is the standby again, even if HandedOver is empty. While
	// it is set, the link does not copy items whose Revocation is marked AfterPromotion. It needs feature level 6.
	Promoted bool `json:"Promoted,omitempty"`
	// Uncertain is set if the link has taken over existing mirrors without knowing what their earlier link had copied. It
	// needs no feature level: a release that ignores it has no promotion checklist.
	Uncertain bool `json:"Uncertain,omitempty"`
	// MinTerm is the lowest Term of a new mirror. One that is deleted and copied again keeps its id, so clients would
	// ignore it at a lower leader epoch.
	MinTerm wal.Term `json:"MinTerm,omitempty"`

	pattern, exclude *regexp.Regexp // see Compiled
}

// FormerSource is the state kept after the last link to a source cluster is deleted, for a later link to inherit. It
// needs feature level 5.
type FormerSource struct {
	// The fields are those of ClusterLink.
	SourceID   string   `json:"SourceID"`
	Copied     []uint64 `json:"Copied,omitempty"`
	HandedOver []uint64 `json:"HandedOver,omitempty"`
	Promoted   bool     `json:"Promoted,omitempty"`
	Passive    bool     `json:"Passive,omitempty"`
	Uncertain  bool     `json:"Uncertain,omitempty"`
	Diverged   bool     `json:"Diverged,omitempty"`
	MinTerm    wal.Term `json:"MinTerm,omitempty"`

	// OnlyDrilled is set if the link was Passive but not Promoted when it was deleted, as after a failover drill. It needs
	// feature level 6, since lower levels do not record Promoted.
	OnlyDrilled bool `json:"OnlyDrilled,omitempty"`
}

// Legacy returns the state that other links to the same source inherit from l.
func (l *ClusterLink) Legacy() FormerSource {
	return FormerSource{SourceID: l.SourceID, Copied: l.Copied, Passive: l.Passive, Uncertain: l.Uncertain,
		Diverged: l.Diverged, MinTerm: l.MinTerm, HandedOver: l.HandedOver, Promoted: l.Promoted}
}

// Inherit merges the state of another link to the same source into l. After a complete promotion, the ACLs and users that
// were copied belong to this cluster, and HandedOver records them.
func (l *ClusterLink) Inherit(im *Image, f FormerSource) {
	l.Diverged, l.MinTerm = l.Diverged || f.Diverged, max(l.MinTerm, f.MinTerm)
	primary := f.Passive && im.AnyMirror(func(m *Mirror) bool { return m.Cluster == f.SourceID && !m.ReadOnly() && !m.Discardable })
	primary = primary || im.FailedOverWithoutLink(f.SourceID)
	if !primary {
		l.Copied = sortedUnion(l.Copied, f.Copied)
		l.Uncertain = l.Uncertain || f.Uncertain
	}
	if !im.AtLeast(Level6) {
		return
	}
	l.HandedOver = sortedUnion(l.HandedOver, f.HandedOver)
	l.Promoted = l.Promoted || f.Promoted || primary
	if primary {
		l.HandedOver = sortedUnion(l.HandedOver, f.Copied)
	}
}

// HandOver records that the copied items belong to this cluster, if it is the primary, and reports whether f has changed.
func (f *FormerSource) HandOver(im *Image) bool {
	if !im.AtLeast(Level6) || im.IsStandbyOf(f.SourceID) {
		return false
	}
	before := *f
	f.HandedOver = sortedUnion(f.HandedOver, f.Copied)
	f.Promoted = true
	return !before.Promoted || len(f.HandedOver) > len(before.HandedOver)
}

// HandOver is FormerSource.HandOver for a passive link.
func (l *ClusterLink) HandOver(im *Image) bool {
	f := l.Legacy()
	changed := f.HandOver(im)
	l.HandedOver, l.Promoted = f.HandedOver, f.Promoted
	return changed
}

// UndoHandOver makes the link own the handed-over items again. Call it when this cluster returns to being the standby.
func (l *ClusterLink) UndoHandOver() {
	l.Copied = sortedUnion(l.Copied, l.HandedOver)
	l.HandedOver = nil
	l.Promoted = false
}

func sortedUnion(a, b []uint64) []uint64 {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// IsStandbyOf reports whether this cluster is the primary of no topic that it shares with a source.
func (im *Image) IsStandbyOf(sourceID string) bool {
	return !im.AnyMirror(func(m *Mirror) bool { return m.Cluster == sourceID && m.IsPrimary() })
}

// HasTopicsOf reports whether any existing topic is, or has been, linked to a source.
func (im *Image) HasTopicsOf(sourceID string) bool {
	return im.AnyMirror(func(m *Mirror) bool { return m.Cluster == sourceID })
}

// IsPureStandby reports whether each user topic is a mirror, diverged, or promoted for a drill.
func (im *Image) IsPureStandby() bool {
	for _, t := range im.Topics {
		if !t.Internal && (t.Mirror == nil || t.Mirror.IsPrimary()) {
			return false
		}
	}
	return true
}

// FailedOverWithoutLink reports whether a topic without a link was promoted by force, and no mirror of its source is
// left. A link that was deleted before the promotion never became passive.
func (im *Image) FailedOverWithoutLink(sourceID string) bool {
	forced := func(m *Mirror) bool { return m.Cluster == sourceID && m.Forced && m.Link == "" && !m.Discardable }
	copying := func(m *Mirror) bool { return m.Cluster == sourceID && m.Copying() }
	return im.AnyMirror(forced) && !im.AnyMirror(copying)
}

// Legacies returns the inheritable state of all present and former links to a source cluster.
func (im *Image) Legacies(sourceID string) []FormerSource {
	return slices.DeleteFunc(im.AllLegacies(), func(f FormerSource) bool { return f.SourceID != sourceID })
}

// AllLegacies is Legacies for all sources.
func (im *Image) AllLegacies() []FormerSource {
	all := slices.Clone(im.FormerSources)
	for _, l := range im.SortedLinks() {
		all = append(all, l.Legacy())
	}
	return all
}

// OrphanedCopies returns the sorted entries of the items that deleted links copied from sources with which this cluster no
// longer shares a topic. A second standby has such items when it is linked to the new primary after a failover.
//
// Items that a promotion gave to this cluster are left out, unless it is a pure standby again or their source is in
// upstream. upstream holds the ids of the clusters that the new primary has copied from.
func (im *Image) OrphanedCopies(upstream []string) (items []uint64) {
	for _, f := range im.FormerSources {
		promoted := f.Promoted || (f.Passive && !f.OnlyDrilled)
		own := promoted && !im.IsPureStandby() && !slices.Contains(upstream, f.SourceID)
		if !own && !im.HasTopicsOf(f.SourceID) {
			items = sortedUnion(items, slices.Concat(f.Copied, f.HandedOver))
		}
	}
	return items
}

// ExcludedTopic names a topic of the source.
type ExcludedTopic struct {
	Name string        `json:"Name"`
	ID   kafka.TopicID `json:"ID"`
}

// ProducerSkip is the jump of NextProducer at the cluster's first link. Ids below From may also be in use at a source;
// those from To on are not. A restored cluster jumps again, and adds the distance to To.
type ProducerSkip struct {
	From kafka.ProducerID `json:"From"`
	To   kafka.ProducerID `json:"To"`
}

// TopicPattern compiles a regular expression that must match a whole topic name; "" matches all.
func TopicPattern(pattern string) (*regexp.Regexp, error) {
	if len(pattern) > maxLinkPattern {
		return nil, fmt.Errorf("the topic pattern is longer than %d bytes", maxLinkPattern)
	}
	re, err := regexp.Compile(pattern) // alone first, or "a)|(b" would escape the anchors
	if err == nil && pattern != "" {
		re, err = regexp.Compile("^(?:" + pattern + ")$")
	}
	if err != nil {
		return nil, fmt.Errorf("invalid topic pattern: %w; use a regular expression such as 'orders|billing.*'", err)
	}
	return re, nil
}

// Compiled returns a copy whose Selects is fast. The links of an Image are compiled.
func (l ClusterLink) Compiled() *ClusterLink {
	l.pattern, _ = TopicPattern(l.Topics) // an invalid one selects nothing
	l.exclude = nil
	if l.Exclude != "" {
		l.exclude, _ = TopicPattern(l.Exclude) // Validate has checked it
	}
	return &l
}

// providerTopics are the prefixes of the topics in which a provider's own tools keep their probes, metrics and state.
// Those tools write for as long as the source runs, and would hold up every promotion.
var providerTopics = []string{"__amazon_msk_canary", "__strimzi_canary", "__strimzi_store_topic",
	"__strimzi-topic-operator-", "strimzi.cruisecontrol.", "__CruiseControlMetrics", "__KafkaCruiseControl",
	"_confluent-metrics", "_confluent-telemetry-metrics", "_confluent-monitoring", "_confluent-controlcenter",
	"_confluent_balancer_", "_confluent-tier-state", "_confluent-link-metadata", "_redpanda.audit_log", "__redpanda_e2e_probe"}

// Selects reports whether the link mirrors a topic of this name.
func (l *ClusterLink) Selects(topic string) bool { return l.matches(topic) && !l.ofProvider(topic) }

// SkipsProviderTopic reports whether the link leaves a topic out only because it is the provider's own.
func (l *ClusterLink) SkipsProviderTopic(topic string) bool {
	return l.matches(topic) && l.ofProvider(topic)
}

// ofProvider reports whether a topic is the provider's own, and matches only because the pattern accepts any name.
func (l *ClusterLink) ofProvider(topic string) bool {
	i := slices.IndexFunc(providerTopics, func(prefix string) bool { return strings.HasPrefix(topic, prefix) })
	return i >= 0 && l.matches("any-name") && !strings.Contains(strings.ReplaceAll(l.Topics, `\`, ""), providerTopics[i])
}

// NamedTopics returns the alternatives of the pattern that are plain names.
func (l *ClusterLink) NamedTopics() (names []string) {
	for alternative := range strings.SplitSeq(l.Topics, "|") {
		name := strings.ReplaceAll(alternative, `\.`, ".")
		if name != "" && strings.Trim(name, nameCharacters) == "" && l.Selects(name) {
			names = append(names, name)
		}
	}
	return names
}

// InternalName reports whether a topic is the internal topic of the group, transaction or share coordinator.
func InternalName(topic string) bool {
	return topic == "__consumer_offsets" || topic == "__transaction_state" || topic == "__share_group_state"
}

// matches applies the patterns. The brokers' own topics never match.
func (l *ClusterLink) matches(topic string) bool {
	if InternalName(topic) || slices.Contains([]string{"__cluster_metadata", "__remote_log_metadata", SchemasTopic}, topic) {
		return false
	}
	if l.pattern == nil {
		l = l.Compiled()
	}
	excluded := l.exclude != nil && l.exclude.MatchString(topic)
	return l.pattern != nil && l.pattern.MatchString(topic) && !excluded
}

// AcceptsGaps reports whether AcceptGaps selects a topic.
func (l *ClusterLink) AcceptsGaps(topic string) bool {
	if l.AcceptGaps == "" {
		return false
	}
	re, err := TopicPattern(l.AcceptGaps)
	return err == nil && re.MatchString(topic)
}

// Excludes reports whether Excluded contains a topic.
func (l *ClusterLink) Excludes(topic string, id kafka.TopicID) bool {
	return slices.Contains(l.Excluded, ExcludedTopic{topic, id})
}

// Validate checks the operator's settings. Its errors quote no credentials.
func (l *ClusterLink) Validate() error {
	switch {
	case l.Name == "" || len(l.Name) > 64 || strings.Trim(l.Name, nameCharacters) != "":
		return fmt.Errorf("invalid link name %.70q; use 1 to 64 letters, digits, '.', '_' or '-'", l.Name)
	case len(l.Source.Servers) == 0:
		return errors.New("the source has no address; use HOST:PORT")
	case l.PruneAfterMs < 0:
		return errors.New("the age for pruning is negative; use 0 to keep orphaned mirrors")
	case l.BytesPerSecond < 0:
		return errors.New("the rate limit is negative; use 0 for none")
	}
	for _, s := range l.Source.Servers {
		if host, port, err := net.SplitHostPort(s); err != nil || host == "" || port == "" {
			return fmt.Errorf("invalid source address %.255q; use HOST:PORT", s[strings.LastIndex(s, "@")+1:])
		}
	}
	if l.Registry != nil {
		u, err := url.Parse(l.Registry.URL)
		isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != ""
		if !isHTTP || u.User != nil || strings.ContainsAny(l.Registry.URL, "?#") {
			return errors.New("invalid registry URL; use http(s)://HOST:PORT, without credentials or a query")
		}
	}
	for _, pattern := range []string{l.AcceptGaps, l.Topics, l.Exclude} {
		if _, err := TopicPattern(pattern); err != nil {
			return err
		}
	}
	return nil
}

// WithoutSecrets returns a copy without passwords, tokens and keys.
func (l ClusterLink) WithoutSecrets() *ClusterLink {
	l.Source.TLS = l.Source.TLS.withoutKey()
	if l.Source.SASL != nil {
		l.Source.SASL = new(*l.Source.SASL)
		l.Source.SASL.Password = ""
	}
	if l.Registry != nil {
		l.Registry = &LinkRegistry{URL: l.Registry.URL, User: l.Registry.User, TLS: l.Registry.TLS.withoutKey()}
	}
	return &l
}

func (t *LinkTLS) withoutKey() *LinkTLS {
	if t != nil {
		t = new(*t)
		t.Key = ""
	}
	return t
}

// SortedLinks returns the links by name.
func (im *Image) SortedLinks() (links []*ClusterLink) {
	for _, name := range slices.Sorted(maps.Keys(im.Links)) {
		links = append(links, im.Links[name])
	}
	return links
}

// AwaitsMirror reports whether a link would mirror a topic of this name, which must then not be created on first use.
func (im *Image) AwaitsMirror(topic string) bool {
	for _, l := range im.Links {
		if !l.Passive && l.Selects(topic) {
			return true
		}
	}
	return false
}

// LinkSource says how to connect to another cluster. It names no files, since every node uses it.
type LinkSource struct {
	Servers []string  `json:"Servers"`
	TLS     *LinkTLS  `json:"TLS,omitempty"`
	SASL    *LinkSASL `json:"SASL,omitempty"`
}

// LinkTLS holds certificates and a key in PEM.
type LinkTLS struct {
	CAs         string `json:"CAs,omitempty"` // "" for the system's
	Certificate string `json:"Certificate,omitempty"`
	Key         Secret `json:"Key,omitempty"`
	// AnyHost skips the check of the host name, but not that of the chain.
	AnyHost bool `json:"AnyHost,omitempty"`
}

// LinkSASL is a login. For OAUTHBEARER, User and Password are the client credentials for TokenURL; without that,
// Password is the token.
type LinkSASL struct {
	Mechanism  string            `json:"Mechanism"`
	User       string            `json:"User,omitempty"`
	Password   Secret            `json:"Password,omitempty"`
	TokenURL   string            `json:"TokenURL,omitempty"`
	Scope      string            `json:"Scope,omitempty"`
	Extensions map[string]string `json:"Extensions,omitempty"`
	// TokenFile is where Password came from. Nodes whose settings allow it read the token there. It needs feature level
	// 5.
	TokenFile string `json:"TokenFile,omitempty"`
	// URLEncode is sasl.oauthbearer.header.urlencode. It needs feature level 5.
	URLEncode bool `json:"URLEncode,omitempty"`
}

// BelowLevel5 returns the source without the fields of that level. The link works without them, until its token expires.
func (s LinkSource) BelowLevel5() LinkSource {
	if s.SASL != nil {
		s.SASL = new(*s.SASL)
		s.SASL.TokenFile, s.SASL.URLEncode = "", false
	}
	return s
}

// LinkRegistry is the source's schema registry. Without a User, Password is a bearer token.
type LinkRegistry struct {
	URL      string   `json:"URL"`
	User     string   `json:"User,omitempty"`
	Password Secret   `json:"Password,omitempty"`
	TLS      *LinkTLS `json:"TLS,omitempty"`
}

// Secret is a credential that package fmt does not print. JSON does contain it.
type Secret string

func (Secret) String() string { return "[hidden]" }

// GoString hides it from %#v.
func (s Secret) GoString() string { return s.String() }

// HasLinkWork reports whether there is a link, or a mirror that is not promoted.
func (im *Image) HasLinkWork() bool {
	if len(im.Links) > 0 {
		return true
	}
	for _, t := range im.Topics {
		if t.Mirror != nil && t.Mirror.State != Promoted {
			return true
		}
	}
	return false
}
