package acl

import (
	"maps"
	"slices"
	"strings"
)

// Client is a principal at an address.
type Client struct{ Principal, Host string }

// Clients returns the clients that the ACLs of some topics tell apart, in order. Everyone and Wildcard stand for the
// principals and addresses that none of them names, and a range's first address for the range.
func (s *Set) Clients(topics []string) (clients []Client) {
	hosts := map[string][]string{Everyone: {Wildcard}}
	for _, topic := range topics {
		for acls := range s.covering(Topic, topic) {
			for _, a := range acls {
				host, _, _ := strings.Cut(a.Host, "/")
				if !slices.Contains(hosts[a.Principal], host) {
					hosts[a.Principal] = append(hosts[a.Principal], host)
				}
			}
		}
	}
	for _, principal := range slices.Sorted(maps.Keys(hosts)) {
		all := slices.Concat(hosts[principal], hosts[Everyone])
		slices.Sort(all)
		for _, host := range slices.Compact(all) {
			clients = append(clients, Client{principal, host})
		}
	}
	return clients
}
