package config

import (
	"net/netip"
	"slices"
	"strings"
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
		doc:    "Racks of consumers without client.rack, such as 10.0.0.0/20:a,10.0.16.0/20:b. Turns on reads from the nearest replica."},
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

func parseClientRacks(entries []string) (racks ClientRacks, _ error) {
	for _, entry := range entries {
		address, rest, _ := strings.Cut(entry, "/") // IPv6 addresses and racks may contain colons
		bits, rack, _ := strings.Cut(rest, ":")
		subnet, err := netip.ParsePrefix(address + "/" + strings.TrimSpace(bits))
		rack = strings.TrimSpace(rack)
		if err != nil || rack == "" {
			return nil, refuse(ClientRacksName, "Invalid entry %q in %s: use SUBNET:RACK, such as 10.0.0.0/20:a", entry, ClientRacksName)
		}
		racks = append(racks, subnetRack{subnet.Masked(), rack})
	}
	slices.SortStableFunc(racks, func(a, b subnetRack) int { return b.subnet.Bits() - a.subnet.Bits() })
	return racks, nil
}

// StoreReplication says which followers in other racks get a topic's appends through the object store.
type StoreReplication uint8

// The values of object.store.replication.
const (
	StoreNone StoreReplication = iota
	StoreOne                   // those that a commit does not wait for
	StoreAll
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
