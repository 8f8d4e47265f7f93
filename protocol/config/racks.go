package config

import (
	"net/netip"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// The configs that reduce the traffic between racks.
const (
	ClientRacksName        = "client.racks"
	ObjectStoreReplication = "object.store.replication"
)

var rackRows = []row{
	{name: ClientRacksName, level: 8, typ: TypeList, update: clusterWide, scope: compared, own: true,
		check: func(_ string, v value) error {
			_, err := parseClientRacks(v.list)
			return err
		},
		broker: func(b *Broker, v value) { b.ClientRacks, _ = parseClientRacks(v.list) },
		doc:    "Racks of consumers without client.rack, by the longest of up to 1,000 prefixes: 10.0.0.0/20:a,10.0.16.0/20:b. Turns on reads from the nearest replica."},
}

// ClientRacks maps client addresses to racks. The longest prefix comes first.
type ClientRacks []subnetRack

type subnetRack struct {
	subnet netip.Prefix
	rack   string
}

// Of returns the rack of an address, or "".
func (c ClientRacks) Of(addr netip.Addr) string {
	addr = addr.Unmap().WithZone("")
	for _, s := range c {
		if s.subnet.Contains(addr) {
			return s.rack
		}
	}
	return ""
}

// Names returns the racks, sorted and each once.
func (c ClientRacks) Names() []string {
	names := make([]string, len(c))
	for i, s := range c {
		names[i] = s.rack
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// NearbyReads reports whether consumers are sent to an in-sync replica in their rack (KIP-392).
func (b *Broker) NearbyReads() bool { return b.RackAwareReads || len(b.ClientRacks) > 0 }

// maxClientRacks bounds the list, which is searched once for each connection.
const maxClientRacks = 1000

// parseClientRacks accepts racks that no broker has, such as another region's. Their consumers read from leaders.
func parseClientRacks(entries []string) (ClientRacks, error) {
	var racks ClientRacks
	seen := map[netip.Prefix]string{}
	for _, entry := range entries {
		if entry == "" {
			continue
		}
		s, ok := parseSubnetRack(entry)
		if !ok {
			return nil, refuse(ClientRacksName, "Invalid entry %q in %s: use SUBNET:RACK, such as 10.0.0.0/20:a", entry, ClientRacksName)
		}
		if other := seen[s.subnet]; other != "" && other != s.rack {
			return nil, refuse(ClientRacksName, "Subnet %s has two racks in %s, %q and %q: keep one", s.subnet, ClientRacksName, other, s.rack)
		}
		if len(racks) == maxClientRacks {
			return nil, refuse(ClientRacksName, "%s has more than %d entries: use larger subnets", ClientRacksName, maxClientRacks)
		}
		seen[s.subnet] = s.rack
		racks = append(racks, s)
	}
	slices.SortStableFunc(racks, func(a, b subnetRack) int { return b.subnet.Bits() - a.subnet.Bits() })
	return racks, nil
}

func parseSubnetRack(entry string) (subnetRack, bool) {
	address, rest, _ := strings.Cut(entry, "/") // IPv6 addresses and racks may contain colons
	bits, rack, _ := strings.Cut(rest, ":")
	subnet, err := netip.ParsePrefix(address + "/" + strings.TrimSpace(bits))
	rack = strings.TrimSpace(rack)
	// A space within a rack is most likely a missing comma.
	unusable := func(r rune) bool { return r == ' ' || r == utf8.RuneError || !unicode.IsPrint(r) }
	if err != nil || rack == "" || strings.ContainsFunc(rack, unusable) {
		return subnetRack{}, false
	}
	subnet = subnet.Masked()
	if subnet.Addr().Is4In6() { // addresses are looked up as IPv4
		subnet = netip.PrefixFrom(subnet.Addr().Unmap(), subnet.Bits()-96)
	}
	return subnetRack{subnet, rack}, true
}

// StoreReplication says which followers in other racks get a topic's appends through the object store.
type StoreReplication uint8

// The values of object.store.replication.
const (
	StoreNone StoreReplication = iota
	StoreOne                   // those that a commit does not wait for
	StoreAll
)

// The thresholds of replication through the object store. Nodes apply them, and `cluster traffic` estimates by them.
const (
	// A node uploads an object TransitInterval after its first append, or when the next one would exceed MaxTransitObject.
	// That is below the size of a multipart upload, whose parts could outlive a crash.
	TransitInterval  = 250 * time.Millisecond
	MaxTransitObject = 4 << 20
	// MinTransitObject is the minimum average size. At list prices, the requests for 310 KB cost as much as they save.
	MinTransitObject = 512 << 10
	// MinTransitRate is the minimum traffic of a partition, in bytes per second. A slower one should quiesce instead.
	MinTransitRate = 16 << 10
	// BacklogTrialInterval is how often a slow producer gets fast commits in the mode all, to see whether it has a backlog.
	// It allows two trials within Java's delivery timeout of 120 s.
	BacklogTrialInterval = 50 * time.Second
)

var storeReplications = []string{StoreNone: "none", StoreOne: "one", StoreAll: "all"}

func (s StoreReplication) String() string { return storeReplications[s] }

// StoreReplicationOf returns the mode of a topic with these overrides. It has no broker default.
func StoreReplicationOf(overrides map[string]string) StoreReplication {
	return storeReplicationNamed(overrides[ObjectStoreReplication])
}

func storeReplicationNamed(text string) StoreReplication {
	return StoreReplication(max(slices.Index(storeReplications, strings.TrimSpace(text)), 0))
}
