package tiering

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"chronik/actors/objectstore"
	"chronik/actors/peerlink"
	"chronik/protocol/kafka"
)

// sharedTimeout is how long to wait for another broker to look up an object.
const sharedTimeout = 5 * time.Second

// checkShared fails if another broker's store lacks an object. This detects brokers that use different copies of the
// prefix. A copy contains the owner marker too, and behind another endpoint it may even have the same URL, so only new
// objects distinguish the two.
//
// A broker that gives no answer is ignored, or its failure would fill the disks of all others.
func (u *Uploader) checkShared(key string, done func(error)) {
	view := u.node.View
	im := view.Image()
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(im.Nodes)), func(id kafka.NodeID) bool {
		return id == view.NodeID || im.IsController(id) || !view.Online(id)
	})
	if len(others) == 0 || !im.AtLeast(peerlink.LacksObject.Level) {
		done(nil)
		return
	}
	var failure error
	waiting := len(others)
	for _, id := range others {
		peerlink.LacksObject.Ask(u.box, u.node, im.Nodes[id].Replica, sharedTimeout, key, func(lacks bool, err error) {
			if err == nil && lacks {
				failure = fmt.Errorf("%w: nodes %d and %d use different copies of the prefix, since only the first finds %s; "+
					"give all nodes the same --object-store, endpoint and account", objectstore.ErrMisconfigured, view.NodeID, id, key)
			}
			waiting--
			if waiting == 0 {
				done(failure)
			}
		})
	}
}

// lacksObject serves the call LacksObject.
func (u *Uploader) lacksObject(key string, reply func(bool, error)) {
	objects := u.node.Env.Objects
	objects.Go(objectstore.Control, func(ctx context.Context) {
		_, err := objects.Stat(ctx, key)
		u.box.Post(func() { reply(errors.Is(err, objectstore.ErrNotFound), nil) })
	})
}
