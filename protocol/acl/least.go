package acl

import (
	"slices"
	"strings"
)

// Least returns the fewest Allow ACLs, for any host, that allow all requests and no operation or resource
// beyond those that they imply. Names that begin with one of the prefixes share a prefixed ACL, which also
// covers names that a client makes up anew at each start.
func Least(requests []Request, prefixes []string) []ACL {
	var wanted []ACL
	for _, r := range requests {
		a := ACL{r.Resource, Literal, r.Name, r.Principal, Wildcard, r.Operation, Allow}
		for _, p := range prefixes { // the shortest one wins
			if r.Resource != Cluster && p != "" && strings.HasPrefix(a.Name, p) {
				a.Pattern, a.Name = Prefixed, p
			}
		}
		// Skip a resource or user literally named "*": its ACL would be a wildcard.
		if a.Validate() == nil && a.Principal != Everyone && (a.Name != Wildcard || a.Pattern == Prefixed) {
			wanted = append(wanted, a)
		}
	}
	all := (*Set)(nil).With(wanted...)
	writers := map[string]bool{}
	for _, a := range all.All() {
		if a.Resource == Topic && a.Operation == Write {
			writers[a.Principal] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(all.All()), func(a ACL) bool {
		if a.Operation == IdempotentWrite { // Write on any topic is enough (KIP-679)
			return writers[a.Principal]
		}
		return slices.ContainsFunc(a.Resource.Operations(), func(o Operation) bool {
			stronger := a
			stronger.Operation = o
			return o != a.Operation && o.Implies(a.Operation) && all.Has(stronger)
		})
	})
}
