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
	p := newPlan(userItem, nil)
	p.handedOver = []uint64{p.entry(fingerprint("eve"))}
	planUsers(p, &cluster.Image{}, source, acl.Policy{}, false)
	if len(p.commands) > 0 || len(p.Items) != 1 || p.Items[0].Name != "revoked-users" {
		t.Errorf("commands %v, items %v", p.commands, p.Items)
	}
}
