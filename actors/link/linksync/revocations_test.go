package linksync

import (
	"testing"

	"chronik/actors/cluster"
	"chronik/protocol/acl"
	"chronik/protocol/sasl"
)

func TestDeletedUserIsNotCopiedAgain(t *testing.T) {
	key := make([]byte, sasl.SHA256.Size())
	source := map[string][]sasl.Credential{"eve": {{Hash: sasl.SHA256, Iterations: sasl.MinIterations, StoredKey: key, ServerKey: key}}}
	p := newPlan(cluster.UserItem, nil)
	p.history.handedOver = []uint64{p.entry(cluster.Fingerprint("eve"))}
	planUsers(p, &cluster.Image{}, source, acl.Policy{}, false)
	if len(p.commands) > 0 || len(p.Items) != 1 || p.Items[0].Name != "revoked-users" {
		t.Errorf("commands %v, items %v", p.commands, p.Items)
	}
	p = newPlan(cluster.UserItem, nil)
	p.history = history{source: sourceHistory{echoes: Copied{p.entry(cluster.Fingerprint("eve"))}}, assumeRevoked: true}
	planUsers(p, &cluster.Image{}, source, acl.Policy{}, false)
	if len(p.commands) > 0 {
		t.Errorf("a user that the source copied from here returns: %v", p.commands)
	}
}

func TestGrantOpensOnlyMirrorsWithoutADeny(t *testing.T) {
	grant := acl.ACL{Resource: acl.Topic, Pattern: acl.Prefixed, Name: "pay", Principal: "User:eve", Host: acl.Wildcard,
		Operation: acl.Read, Permission: acl.Allow}
	deny := grant
	deny.Name = "payroll"
	deny.Permission = acl.Deny
	grants, denials := topicACLsFor([]acl.ACL{grant, deny}, "User:eve")
	for mirror, want := range map[string]bool{"pay": true, "payroll": false, "orders": false} {
		p := plan{mirrors: []string{mirror}}
		if got := p.opensMirror(grants, denials); got != want {
			t.Errorf("%s: got %v, want %v", mirror, got, want)
		}
	}
}

func TestKeepsAccessCountsAdministrativeGrants(t *testing.T) {
	for operation, want := range map[acl.Operation]bool{acl.Alter: true, acl.AlterConfigs: true, acl.IdempotentWrite: false} {
		grant := acl.ACL{Resource: acl.Cluster, Pattern: acl.Literal, Name: acl.ClusterName, Principal: "User:eve",
			Host: acl.Wildcard, Operation: operation, Permission: acl.Allow}
		im := &cluster.Image{Access: &cluster.Access{ACLs: (*acl.Set)(nil).With(grant)}}
		if got := newPlan(cluster.UserItem, nil).keepsAccess(im, "eve"); got != want {
			t.Errorf("%v: got %v, want %v", operation, got, want)
		}
	}
}

func TestChangeOfMechanismKeepsTheLogin(t *testing.T) {
	old := sasl.NewCredential(sasl.SHA256, []byte("salt"), []byte("old"), sasl.MinIterations)
	current := sasl.NewCredential(sasl.SHA512, []byte("salt"), []byte("new"), sasl.MinIterations)
	link := &cluster.ClusterLink{Copied: []uint64{cluster.UserItem.Entry(cluster.Fingerprint("bob"))}}
	im := &cluster.Image{Users: &cluster.Users{ByName: map[string][]cluster.Credential{"bob": {{Credential: current}}}},
		Revocations: cluster.Revocations{{Item: cluster.CredentialEntry("bob", old), MidMigration: true}}}
	p := newPlan(cluster.UserItem, link.Copied)
	p.history = newHistory(im, link, sourceHistory{}, false)
	planUsers(p, im, map[string][]sasl.Credential{"bob": {old}}, acl.Policy{}, false)
	if len(p.commands) > 0 || len(p.Items) != 1 {
		t.Errorf("commands %v, items %v", p.commands, p.Items)
	}
}
