package linksync

import (
	"slices"

	"chronik/actors/api/admincall"
	"chronik/actors/link/kafkaclient"
	"chronik/protocol/kerror"
)

// withEchoes reads the echoes and then runs pass. Echoes are items that the source's own links have copied from this cluster.
// They are never copied back: if this cluster lacks one, it was revoked here.
//
// The list is read before the items, because the source deletes an item before it drops the item from the list.
func (s *scope) withEchoes(done func(Result), pass func(echoes Copied, done func(Result))) {
	if !s.Link.Chronik {
		pass(nil, done)
		return
	}
	req := admincall.LinkRolesRequest{ClusterID: s.image().ClusterID, Owned: true}
	kafkaclient.Call(s.Client, kafkaclient.Any, admincall.LinkRoles, req, func(roles admincall.LinkRolesResponse, err error) {
		denied := kafkaclient.RefusedWith(err, kerror.ClusterAuthorizationFailed) // the pass is denied too, and reports it
		if err != nil && !denied && !unsupported(err) {
			done(Result{Err: err})
			return
		}
		if s.stillPrimary(roles.Topics) {
			roles.Owned = append(roles.Owned, roles.Copied...)
		}
		slices.Sort(roles.Owned) // it may be from several links
		pass(roles.Owned, done)
	})
}

// stillPrimary reports whether this cluster has not followed the source's promotion, so that its own revocations still
// count: a promoted topic is writable here too, outside a drill. Once another one is read-only here, only the topics
// that the link selects count.
func (s *scope) stillPrimary(promoted map[string]admincall.LinkRole) bool {
	var followed, writable bool
	for name, role := range promoted {
		t := s.image().Topics[name]
		switch {
		case t == nil || t.ID != role.ID:
		case t.Mirror.ReadOnly():
			followed = true
		case t.Mirror != nil && t.Mirror.Discardable: // a drill
		case s.Link.Selects(name):
			return true
		default:
			writable = true
		}
	}
	return writable && !followed
}

// revokedIfMissing reports whether this cluster is known to have owned an item: it is an echo, or was handed over.
func (p *plan) revokedIfMissing(fingerprint uint64) bool {
	_, echo := slices.BinarySearch(p.echoes, p.entry(fingerprint))
	return echo || p.wasHandedOver(fingerprint)
}
