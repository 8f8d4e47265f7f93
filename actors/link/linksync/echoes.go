package linksync

import (
	"slices"

	"chronik/actors/api/admincall"
	"chronik/actors/link/kafkaclient"
	"chronik/protocol/kerror"
)

// withEchoes runs a pass with the items that the source's own links have copied from this cluster. Such an echo
// is never copied back: if this cluster lacks it, it was revoked here.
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
		slices.Sort(roles.Owned) // it may be from several links
		pass(roles.Owned, done)
	})
}
