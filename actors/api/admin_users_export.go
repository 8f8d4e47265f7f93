package api

import (
	"time"

	"chronik/actors/access/gate"
	"chronik/actors/api/admincall"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
	"chronik/protocol/sasl"
)

// usersVersion returns the metadata index as the version of the users; a digest of the credentials would let the caller
// guess passwords. It first catches up with the metadata log, since the caller deletes users that an export lacks.
func usersVersion(c *Call, _ *extension.None, reply respond[admincall.UsersExport]) {
	const timeout = 3 * time.Second
	catchUpMetadata(c, timeout, func(stale bool) {
		if stale {
			reply(nil, extension.Errorf(kerror.RequestTimedOut, "the node cannot reach its metadata leader"))
			return
		}
		reply(&admincall.UsersExport{Version: uint64(c.View().Image().Index)}, nil)
	})
}

func exportUsers(c *Call, r *extension.None, reply respond[admincall.UsersExport]) {
	usersVersion(c, r, func(export *admincall.UsersExport, err *extension.Error) {
		if err != nil {
			reply(nil, err)
			return
		}
		im := c.View().Image()
		refusal := checkExport(c)
		if refusal != nil && len(im.Users.All()) > 0 {
			reply(nil, refusal)
			return
		}
		export.Users, export.Quotas = map[string][]sasl.Credential{}, im.Rules().Quotas.Entries()
		if refusal == nil {
			export.Revoked = im.Revocations.Credentials()
		}
		for name, credentials := range im.Users.All() {
			for _, stored := range credentials {
				export.Users[name] = append(export.Users[name], stored.Credential)
			}
		}
		reply(export, nil)
	})
}

// checkExport returns an error unless the client may export password hashes. This is stricter than the check for replacing
// passwords: with a hash, an attacker can guess the password offline, or recover a user's key from a captured login, without
// being noticed.
func checkExport(c *Call) *extension.Error {
	alter := gate.Permission{Operation: acl.Alter, Resource: acl.Cluster}
	switch {
	case !gate.Of(c.Client.Node).Granted(c.subject(), alter, acl.ClusterName):
		return extension.Errorf(kerror.PolicyViolation, "exporting password hashes needs an explicit right; use a login "+
			"that is in super.users, or has an ACL for Alter on the cluster")
	// If anonymous clients may export the hashes, TLS would protect nothing.
	case !c.Client.Session.Encrypted() && c.Client.Principal != Anonymous:
		return extension.Errorf(kerror.PolicyViolation, "exporting password hashes needs TLS; use an SSL or SASL_SSL listener")
	}
	return nil
}
