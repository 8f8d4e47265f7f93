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
		if s.stillWritable(roles.Topics) {
			roles.Owned = append(roles.Owned, roles.Copied...)
		}
		slices.Sort(roles.Owned) // it may be from several links
		pass(roles.Owned, done)
	})
}

// stillWritable reports whether a topic that the source has promoted is writable here too. This cluster has then not
// followed the promotion, and its own revocations still count.
func (s *scope) stillWritable(promoted map[string]admincall.LinkRole) bool {
	for name, role := range promoted {
		if t := s.image().Topics[name]; t != nil && t.ID == role.ID && !t.Mirror.ReadOnly() {
			return true
		}
	}
	return false
}

// revokedIfMissing reports whether this cluster is known to have owned an item: it is an echo, or was handed over.
func (p *plan) revokedIfMissing(fingerprint uint64) bool {
	_, echo := slices.BinarySearch(p.echoes, p.entry(fingerprint))
	return echo || p.wasHandedOver(fingerprint)
}
