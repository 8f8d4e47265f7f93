package metadata

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/kerror"
)

// decideSecurity decides the commands of `cluster secure`. All are idempotent.
func (d *decider) decideSecurity(kind message.CommandKind, body json.RawMessage) (decision, error) {
	if err := d.im.Require(cluster.Level2, "securing the cluster"); err != nil {
		return refuse(kerror.UnsupportedVersion, err.Error()), nil
	}
	if kind == message.CmdClosePlaintext {
		return d.closePlaintext(), nil
	}
	var c message.EnableSecurity
	if err := json.Unmarshal(body, &c); err != nil {
		return decision{}, err
	}
	if kind == message.CmdReplaceCA {
		return d.replaceCA(c.Certificate, c.Key), nil
	}
	return d.enableSecurity(&c), nil
}

func (d *decider) replaceCA(certificate, key []byte) decision {
	if err := d.im.Require(cluster.Level4, "replacing the CA"); err != nil { // older nodes would keep using the old one
		return refuse(kerror.UnsupportedVersion, err.Error())
	}
	if d.im.Security == nil {
		return refuse(kerror.InvalidRequest, "the cluster has no CA; run "+remedy.Secure.With().String()+" first")
	}
	if next := *d.im.Security; !bytes.Equal(next.Certificate, certificate) {
		next.Certificate, next.Key = certificate, key
		d.add(record{Security: &next})
	}
	return decision{body: struct{}{}}
}

func (d *decider) enableSecurity(c *message.EnableSecurity) decision {
	if have := d.im.Security; have != nil {
		if !bytes.Equal(have.Certificate, c.Certificate) {
			return refuse(kerror.InvalidRequest, "the cluster is already secured with another CA")
		}
		return decision{body: struct{}{}}
	}
	for _, id := range slices.Sorted(maps.Keys(d.im.Nodes)) {
		if !slices.Contains(c.Nodes, id) {
			return refuse(kerror.InvalidRequest, fmt.Sprintf("node %d is not prepared; run the command again", id))
		}
	}
	switch users := d.im.Users.All(); {
	case users[c.Administrator] != nil:
		return refuse(kerror.InvalidRequest, fmt.Sprintf("user %q exists; delete it, or choose another name with --admin",
			c.Administrator))
	case len(users) >= MaxUsers:
		return refuse(kerror.PolicyViolation, "the cluster has no room for the administrator; delete a user")
	}
	var create message.AlterUsers
	for _, credential := range c.Credentials {
		create.Changes = append(create.Changes, message.UserChange{User: c.Administrator, Credential: credential})
	}
	d.alterUsers(&create) // in the same entry, so that ACLs are never enforced without an administrator
	d.add(record{Security: &cluster.Security{Certificate: c.Certificate, Key: c.Key, Administrator: c.Administrator,
		OwnSecret: c.OwnSecret && d.im.AtLeast(cluster.Level5)}})
	return decision{body: struct{}{}}
}

func (d *decider) closePlaintext() decision {
	if d.im.Security == nil {
		return refuse(kerror.InvalidRequest, "clients could not connect at all; run "+remedy.Secure.With().String()+" first")
	}
	if next := *d.im.Security; !next.Closed {
		next.Closed = true
		d.add(record{Security: &next})
	}
	return decision{body: struct{}{}}
}

// isAdministrator reports whether a user is the one who can always manage the cluster.
func isAdministrator(im *cluster.Image, user string) bool {
	return im.Security != nil && im.Security.Administrator == user
}
