package linksync

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link/checklist"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/message"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
	"chronik/protocol/quota"
	"chronik/protocol/sasl"
)

type userSync struct {
	*scope
	source admincall.UsersExport
}

func (s *userSync) pass(done func(Result)) {
	if !s.Link.Chronik {
		listKafkaUsers(s.scope, done)
		return
	}
	s.withHistory(done, s.copyUsers)
}

func (s *userSync) copyUsers(past sourceHistory, done func(Result)) {
	s.read(func(err error) {
		link := s.current()
		switch {
		case link == nil || link.Passive:
			done(Result{})
		case unsupported(err):
			done(Result{Items: checklist.List{checklist.HiddenUsers.Item().Advise("upgrade the source")}})
		case kafkaclient.RefusedWith(err, kerror.ClusterAuthorizationFailed):
			done(usersRefused(link, kafkaclient.Refusal(int16(kerror.ClusterAuthorizationFailed), "Alter", "the cluster")))
		case kafkaclient.RefusedWith(err, kerror.PolicyViolation):
			done(usersRefused(link, fmt.Errorf("%w at the source: %w", kafkaclient.ErrDenied, err)))
		case err != nil:
			done(Result{Err: err})
		default:
			p := newPlan(cluster.UserItem, link.Copied)
			im := s.image()
			reversed := s.reversed()
			p.uncertain = link.Uncertain
			past.revoked = slices.Sorted(slices.Values(slices.Concat(past.revoked, s.source.Revoked)))
			access := s.Node.Config().Access
			p.open = !access.Authorize || access.Policy.AllowIfNoACL
			if access.Authorize {
				p.mirrors = mirrorNames(im, link.Name)
			}
			p.track(newHistory(im, link, past, reversed), func() []uint64 { return userFingerprints(s.source) })
			planUsers(p, im, s.source.Users, access.Policy, reversed)
			planQuotas(p, im.Rules().Quotas, quota.Set{}.With(s.source.Quotas...), reversed)
			p.apply(s.scope, done)
		}
	})
}

// usersRefused returns the result for a source that refuses to export users. If users were copied earlier, their revocations
// may now be missed, which is the more severe item.
func usersRefused(l *cluster.ClusterLink, err error) Result {
	if newPlan(cluster.UserItem, l.Copied).ownsAny() {
		return refused(checklist.Revocations, err)
	}
	return refused(checklist.HiddenUsers, err)
}

func unsupported(err error) bool { return kafkaclient.RefusedWith(err, kerror.UnsupportedVersion) }

func (s *userSync) read(done func(error)) {
	kafkaclient.Call(s.Client, kafkaclient.Any, admincall.UsersVersion, extension.None{}, func(got admincall.UsersExport, err error) {
		if err != nil || (got.Version != 0 && got.Version == s.source.Version) {
			done(err)
			return
		}
		kafkaclient.Call(s.Client, kafkaclient.Any, admincall.ExportUsers, extension.None{}, func(got admincall.UsersExport, err error) {
			if err == nil && got.Version == 0 {
				err = fmt.Errorf("%w: the export of users has no version", kafkaclient.ErrProtocol)
			}
			if err == nil {
				s.source = got
			}
			done(err)
		})
	})
}

func invalidCredential(c sasl.Credential) bool {
	return !c.Hash.Valid() || c.Iterations < sasl.MinIterations || c.Iterations > sasl.MaxIterations || len(c.Salt) > sasl.MaxSalt ||
		len(c.StoredKey) != c.Hash.Size() || len(c.ServerKey) != c.Hash.Size()
}

// credentialChanges returns the changes that make a user's credentials equal to the source's.
func credentialChanges(users *cluster.Users, name string, source []sasl.Credential) (changes []message.UserChange) {
	for _, c := range source {
		if have := users.Find(name, c.Hash); have == nil || cluster.Fingerprint(have.Credential) != cluster.Fingerprint(c) {
			changes = append(changes, message.UserChange{User: name, Credential: c})
		}
	}
	for _, have := range users.All()[name] {
		if !slices.ContainsFunc(source, func(c sasl.Credential) bool { return c.Hash == have.Hash }) {
			changes = append(changes, message.UserChange{User: name, Delete: true, Credential: sasl.Credential{Hash: have.Hash}})
		}
	}
	return changes
}

// hasRevokedPassword reports whether a user has a credential here that the source has replaced or deleted.
func (p *plan) hasRevokedPassword(users *cluster.Users, name string) bool {
	return slices.ContainsFunc(users.All()[name], func(c cluster.Credential) bool {
		return p.history.source.revoked.has(cluster.CredentialEntry(name, c.Credential))
	})
}

// keepsAccess reports whether a user whose login is outdated can still access a mirror or administer the cluster. Access
// without a grant (p.open) counts only if the user is an orphaned copy, or the source is the new primary and has revoked
// the login. An old primary also deletes users merely because they have moved here.
func (p *plan) keepsAccess(im *cluster.Image, name string) bool {
	h := &p.history
	revoked := h.source.revoked.User(name) || p.hasRevokedPassword(im.Users, name)
	byNewPrimary := (h.source.tookOver && revoked) || h.orphans.User(name)
	acls, principals := im.Rules().ACLs.All(), principalsOf(im, name)
	return (p.open && byNewPrimary) || isAdministrator(acls, principals...) || p.opensMirror(topicACLsFor(acls, principals...))
}

// keepLastLogin drops a user's changes if they would leave no credential. stored is the user's number of credentials.
func keepLastLogin(changes []message.UserChange, stored int) []message.UserChange {
	sets := slices.ContainsFunc(changes, func(c message.UserChange) bool { return !c.Delete })
	if !sets && len(changes) == stored {
		return nil
	}
	return changes
}

func planUsers(p *plan, im *cluster.Image, source map[string][]sasl.Credential, policy acl.Policy, reversed bool) {
	var all []message.UserChange
	var kept, stale, invalid, revokedHere, dropped []string
	for _, name := range sortedKeys(source, im.Users.All()) {
		id, changes := cluster.Fingerprint(name), credentialChanges(im.Users, name, source[name])
		here, there := len(im.Users.All()[name]) > 0, len(source[name]) > 0
		super := policy.Super("User:"+name) || (im.Security != nil && im.Security.Administrator == name)
		claimed := (reversed || p.uncertain || p.mayClaim(id)) && len(changes) == 0
		switch {
		case super || (here && !p.owns(id) && !claimed):
			superseded := (!there && p.wasShared(id)) || p.history.orphans.User(name) || p.hasRevokedPassword(im.Users, name)
			switch {
			case len(changes) == 0:
			case p.uncertain && !super:
				stale = append(stale, strconv.Quote(name))
			case superseded && !super:
				p.remember(id)
				if p.keepsAccess(im, name) {
					stale = append(stale, strconv.Quote(name))
				} else {
					dropped = append(dropped, strconv.Quote(name))
				}
			case there || reversed || !super:
				kept = append(kept, strconv.Quote(name))
			}
		case !here && p.revoked(id):
			revokedHere = append(revokedHere, strconv.Quote(name))
		case sasl.CheckUserName(name) != nil || slices.ContainsFunc(source[name], invalidCredential):
			invalid = append(invalid, strconv.Quote(name))
			if here {
				p.own(id)
			}
		default:
			if slices.ContainsFunc(changes, p.restoresPassword) {
				revokedHere = append(revokedHere, strconv.Quote(name))
				changes = slices.DeleteFunc(changes, p.restoresPassword)
				changes = keepLastLogin(changes, len(im.Users.All()[name]))
			}
			all = append(all, changes...)
			if there {
				p.own(id)
				p.Copied++
			}
		}
	}
	p.Items.AddIfAny(checklist.StaleUsers, stale)
	p.Items.AddIfAny(checklist.LocalUsers, kept)
	p.noteRevoked(checklist.RevokedUsers, revokedHere)
	p.Items.AddIfAny(checklist.DroppedUsers, dropped)
	p.Items.AddIfAny(checklist.Credentials, invalid)
	addCommands(p, message.CmdAlterUsers, all, func(changes []message.UserChange) message.AlterUsers {
		return message.AlterUsers{Changes: changes, CopiedFrom: p.history.sourceID}
	})
}

func planQuotas(p *plan, have, source quota.Set, reversed bool) {
	var changes []message.QuotaChange
	var kept, invalid []string
	for _, e := range have.With(source.Entries()...).Entries() {
		id := cluster.Fingerprint(e.Entity)
		old, want := have[e.Entity], maps.Clone(source[e.Entity])
		maps.DeleteFunc(want, func(key string, v float64) bool { return e.Entity.Check(key, v) != nil })
		if len(want) < len(source[e.Entity]) {
			invalid = append(invalid, e.Entity.String())
		}
		equal := maps.Equal(old, want)
		claimed := equal && (reversed || p.mayClaim(id))
		if old != nil && !p.owns(id) && !claimed {
			if !equal && (want != nil || reversed) {
				kept = append(kept, e.Entity.String())
			}
			continue
		}
		if len(want) > 0 {
			p.own(id)
		}
		if !equal {
			changes = append(changes, message.QuotaChange{Entity: e.Entity, Set: want, Remove: slices.Sorted(maps.Keys(old))})
		}
	}
	p.Items.AddIfAny(checklist.LocalQuotas, kept)
	p.Items.AddIfAny(checklist.InvalidQuotas, invalid)
	addCommands(p, message.CmdAlterQuotas, changes, func(changes []message.QuotaChange) message.AlterQuotas {
		return message.AlterQuotas{Changes: changes}
	})
}
