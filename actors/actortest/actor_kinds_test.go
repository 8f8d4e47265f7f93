//go:build e2e

package actortest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
)

// TestActorsHaveTheirOwnKind: the mailbox metrics of a kind must not include unrelated actors.
func TestActorsHaveTheirOwnKind(t *testing.T) {
	w := &tieredCluster{lossClients: newRestoreCluster(t, 1, 1, nil, ObjectStoreURL)}
	w.Boot()
	runtime, owners := w.c.Nodes[0].Handle.Node.Runtime, map[actors.Kind]string{}
	props := runtime.Props
	runtime.Props = func(k actors.Kind, produce func() actor.Actor) *actor.Props {
		return props(k, func() actor.Actor {
			a := produce()
			owner := fmt.Sprintf("%T", a)
			if k == actors.KindGroup || k == actors.KindTransaction || k == actors.KindShare {
				owner, _, _ = strings.Cut(owner, ".") // a manager shares its kind with its children
			}
			if other, ok := owners[k]; ok && other != owner {
				t.Errorf("%s and %s are both counted as %s", other, owner, k)
			}
			owners[k] = owner
			return a
		})
	}
	w.AwaitWritable()
	w.CreateTiered("t", 1)
	for _, k := range []actors.Kind{actors.KindGroup, actors.KindLagMonitor, actors.KindTransaction, actors.KindShare,
		actors.KindProducerIDs, actors.KindBackup, actors.KindUploader, actors.KindSweeper, actors.KindStoreOwner,
		actors.KindStoreFence, actors.KindRemoteReader, actors.KindScrubber, actors.KindFreer, actors.KindAudit} {
		if owners[k] == "" {
			t.Errorf("no actor is counted as %s", k)
		}
	}
}
