package acl

import (
	"maps"
	"net/netip"
	"slices"
)

// Client is a principal at an address, with its stored groups.
type Client struct {
	Principal, Host string
	Groups          []string
}

// Clients returns representatives of all classes of clients that the topics' ACLs can treat differently, in a
// deterministic order. Everyone and Wildcard represent the principals and addresses that no ACL names. Address ranges
// are split at their boundaries, and each interval is represented by its first address. A group principal represents a
// member of only that group, and one user represents all users with the same groups.
func (s *Set) Clients(topics []string, members Members) (clients []Client) {
	hosts := map[string][]string{Everyone: {Wildcard}}
	for _, topic := range topics {
		for acls := range s.covering(Topic, topic) {
			for _, a := range acls {
				hosts[a.Principal] = append(hosts[a.Principal], boundaries(a.Host)...)
				if IsGroup(a.Principal) { // anyone may be a member
					hosts[Everyone] = append(hosts[Everyone], boundaries(a.Host)...)
				}
			}
		}
	}
	add := func(principal string, groups []string) {
		all := slices.Concat(hosts[principal], hosts[Everyone])
		slices.Sort(all)
		for _, host := range slices.Compact(all) {
			clients = append(clients, Client{principal, host, groups})
		}
	}
	for _, principal := range slices.Sorted(maps.Keys(hosts)) {
		add(principal, members[principal])
	}
	var users []string // users that the ACLs name only through a group
	for user, groups := range members {
		if hosts[user] == nil && slices.ContainsFunc(groups, func(group string) bool { return hosts[group] != nil }) {
			users = append(users, user)
		}
	}
	slices.Sort(users)
	seen := map[Claim]bool{}
	for _, user := range users {
		named := slices.DeleteFunc(slices.Clone(members[user]), func(group string) bool { return hosts[group] == nil })
		if set := ClaimOf(named...); !seen[set] {
			seen[set] = true
			add(user, named)
		}
	}
	return clients
}

// boundaries returns the first address that an ACL's host matches, and the first one after it that it does not.
func boundaries(host string) []string {
	p, err := netip.ParsePrefix(host)
	if err != nil {
		addr, err := netip.ParseAddr(host)
		if err != nil {
			return []string{host}
		}
		p = netip.PrefixFrom(addr, addr.BitLen())
	}
	first := p.Masked().Addr()
	octets := first.AsSlice()
	for bit := p.Bits(); bit < first.BitLen(); bit++ {
		octets[bit/8] |= 0x80 >> (bit % 8)
	}
	last, _ := netip.AddrFromSlice(octets)
	if next := last.Next(); next.IsValid() {
		return []string{first.String(), next.String()}
	}
	return []string{first.String()}
}
