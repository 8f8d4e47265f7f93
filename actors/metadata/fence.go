package metadata

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kerror"
)

// maxClaims bounds the claims that pile up while nodes restart and cannot store them.
const maxClaims = 128

// changeFence decides CmdFence.
func (d *decider) changeFence(body json.RawMessage) (decision, error) {
	if err := d.im.Require(cluster.Level4, "fencing the object store"); err != nil {
		return refuse(kerror.UnsupportedVersion, err.Error()), nil
	}
	var c message.FenceChange
	if err := json.Unmarshal(body, &c); err != nil {
		return decision{}, err
	}
	if d.im.ObjectStore == nil {
		return refuse(kerror.InvalidRequest, "the cluster has not claimed an object store; see `cluster doctor`"), nil
	}
	f, random := d.im.Fence(), d.newID()
	token := fmt.Sprintf("%x", random[:])
	overtake := func() {
		f.Floor = max(f.Newest().Epoch, c.Seen) + cluster.TakeoverEpochs
		f.Claims = []cluster.Claim{{Epoch: f.Floor, Token: token}}
		f.Eras = append(slices.Clip(f.Eras[max(0, len(f.Eras)+1-cluster.MaxEras):]), f.Floor)
	}
	switch {
	case c.Op == message.FenceTakeOver:
		overtake()
		f.TakenAt = f.Floor
		f.Copy = ""
		f.Detached = false
	case f.Detached, c.Op == message.FenceReclaim && c.Seen < f.Floor:
		return decision{body: f}, nil
	case c.Op == message.FenceReclaim:
		overtake()
	case c.Op == message.FenceClaim:
		f.Floor = max(f.Floor, min(c.Seen, f.Newest().Epoch))
		f.Claims = append(slices.Clip(f.Claims), cluster.Claim{Epoch: f.Newest().Epoch + 1, Token: token})
		f.Claims = slices.DeleteFunc(f.Claims, func(old cluster.Claim) bool { return old.Epoch < f.Floor })
		if len(f.Claims) > maxClaims { // the oldest is in the store, and the newest may be in flight
			f.Claims = slices.Delete(f.Claims, maxClaims/2, maxClaims/2+1)
		}
	case c.Op == message.FenceNameCopy:
		f.Copy = cmp.Or(f.Copy, token)
	case c.Op == message.FenceDetach:
		f.Detached = true
	default:
		return decision{}, fmt.Errorf("unknown operation %q", c.Op)
	}
	store := *d.im.ObjectStore
	store.Fence = &f
	d.add(record{ObjectStore: &store})
	return decision{body: f}, nil
}
