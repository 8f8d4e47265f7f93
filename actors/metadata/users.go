package metadata

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kerror"
	"chronik/protocol/sasl"
)

// MaxUsers bounds the users of a cluster, since every node holds all of them in memory and in its snapshots.
const MaxUsers = 20_000

// usersRecord replaces the credentials of some users; an empty list deletes the user. In a snapshot it holds all users.
type usersRecord map[string][]cluster.Credential

func applyUsers(d *cluster.Image, r usersRecord) {
	if len(r) == 0 {
		return
	}
	all := map[string][]cluster.Credential{}
	maps.Copy(all, d.Users.All())
	for name, credentials := range r {
		all[name] = credentials
		if len(credentials) == 0 {
			delete(all, name)
		}
	}
	d.Users = &cluster.Users{ByName: all}
}

// withoutSecrets returns the users without their salts and keys.
func (r usersRecord) withoutSecrets() usersRecord {
	out := usersRecord{}
	for name, credentials := range r {
		for _, c := range credentials {
			c.Credential = sasl.Credential{Hash: c.Hash, Iterations: c.Iterations}
			out[name] = append(out[name], c)
		}
	}
	return out
}

func (d *decider) decideUsers(body json.RawMessage) (decision, error) {
	var c message.AlterUsers
	if err := json.Unmarshal(body, &c); err != nil {
		return decision{}, err
	}
	return d.alterUsers(&c), nil
}

func (d *decider) alterUsers(c *message.AlterUsers) decision {
	if err := d.im.Require(cluster.Level2, "storing a user"); err != nil {
		return refuse(kerror.UnsupportedVersion, err.Error())
	}
	changed, count := usersRecord{}, len(d.im.Users.All())
	results := make([]message.UserResult, len(c.Changes))
	for i, change := range c.Changes {
		have, again := changed[change.User]
		if !again {
			have = d.im.Users.All()[change.User]
		}
		at := slices.IndexFunc(have, func(c cluster.Credential) bool { return c.Hash == change.Credential.Hash })
		next := slices.Clone(have)
		switch {
		case change.Delete && at < 0:
			results[i] = message.UserResult{Code: kerror.ResourceNotFound,
				Message: "Attempt to delete a user credential that does not exist"}
			continue
		case change.Delete && isAdministrator(d.im, change.User):
			results[i] = message.UserResult{Code: kerror.PolicyViolation, Message: "this user is the cluster's " +
				"administrator, and deleting it could lock everyone out; change its password instead"}
			continue
		case change.Delete:
			next = slices.Delete(next, at, at+1)
		case at >= 0:
			next[at].Credential = change.Credential
		case len(have) == 0 && count >= MaxUsers:
			results[i] = message.UserResult{Code: kerror.PolicyViolation,
				Message: fmt.Sprintf("the cluster has %d users, which is the limit; delete some", MaxUsers)}
			continue
		default:
			id := d.newID()
			next = append(next, cluster.Credential{Credential: change.Credential, ID: binary.BigEndian.Uint64(id[8:])})
			slices.SortFunc(next, func(a, b cluster.Credential) int { return int(a.Hash - b.Hash) })
		}
		count += min(len(next), 1) - min(len(have), 1)
		changed[change.User] = next
	}
	if len(changed) > 0 {
		d.revoke(removedLogins(d.im.Users, changed), c.CopiedFrom)
		d.add(record{Users: changed})
		d.removeTokensOf(changed)
	}
	return decision{body: message.UserResults{Results: results}}
}

// WithUsers returns the first snapshot of a cluster with its first users added.
func WithUsers(initial []byte, users *cluster.Users) ([]byte, error) {
	if len(users.All()) == 0 {
		return initial, nil
	}
	s, err := decodeSnapshot(initial)
	if err == nil {
		err = s.image().Require(cluster.Level2, "--initial-users-file")
	}
	if err != nil {
		return nil, err
	}
	s.Users = users.All()
	return s.encode(), nil
}
