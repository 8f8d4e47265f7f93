package config

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
)

// ClientRackSubnets is the broker config that maps the addresses of clients to racks.
const ClientRackSubnets = "client.rack.subnets"

const maxSubnets = 1000

var subnetRows = []row{
	{name: ClientRackSubnets, typ: TypeList, check: checkSubnets, update: clusterWide, scope: compared, own: true,
		broker: func(b *Broker, v value) { b.ClientRacks = parseSubnets(v.list) },
		doc: "Racks of clients by their address, such as 10.0.0.0/20=a,10.0.16.0/20=b. Consumers then fetch from an " +
			"in-sync replica in their rack, also without client.rack."},
}

// Subnets maps addresses to racks. The smallest subnet comes first.
type Subnets []subnet

type subnet struct {
	prefix netip.Prefix
	rack   string
}

// RackOf returns the rack of the smallest subnet that contains an address, or "".
func (s Subnets) RackOf(address string) string {
	addr, err := netip.ParseAddr(address)
	if err != nil {
		return ""
	}
	addr = addr.Unmap().WithZone("")
	for _, n := range s {
		if n.prefix.Contains(addr) {
			return n.rack
		}
	}
	return ""
}

// Racks returns the racks that have a subnet, sorted.
func (s Subnets) Racks() (racks []string) {
	for _, n := range s {
		racks = append(racks, n.rack)
	}
	slices.Sort(racks)
	return slices.Compact(racks)
}

func parseSubnet(entry string) (subnet, bool) {
	network, rack, _ := strings.Cut(entry, "=")
	prefix, err := netip.ParsePrefix(strings.TrimSpace(network))
	n := subnet{prefix.Masked(), strings.TrimSpace(rack)}
	return n, err == nil && n.rack != "" && !prefix.Addr().Is4In6()
}

func parseSubnets(entries []string) (all Subnets) {
	for _, entry := range entries {
		if n, ok := parseSubnet(entry); ok {
			all = append(all, n)
		}
	}
	slices.SortStableFunc(all, func(a, b subnet) int { return cmp.Compare(b.prefix.Bits(), a.prefix.Bits()) })
	return all
}

func checkSubnets(name string, v value) error {
	if len(v.list) > maxSubnets {
		return refuse(name, "Invalid value for configuration %s: At most %d subnets are allowed", name, maxSubnets)
	}
	racks := map[netip.Prefix]string{}
	for _, entry := range v.list {
		n, ok := parseSubnet(entry)
		if !ok {
			return refuse(name, "Invalid value %.300q for configuration %s: Expected SUBNET=RACK, such as 10.0.0.0/20=a", entry, name)
		}
		if other, seen := racks[n.prefix]; seen && other != n.rack {
			return refuse(name, "Invalid value for configuration %s: The subnet %s has two racks; remove one", name, n.prefix)
		}
		racks[n.prefix] = n.rack
	}
	return nil
}
