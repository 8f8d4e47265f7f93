package replica

import (
	"cmp"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/must"
)

const (
	// reinstateAfter gives metadata that are merely stale the time to catch up.
	reinstateAfter = 10 * time.Second
	// recoveredLink is the link name under which a topic is listed if the real name was lost.
	recoveredLink = "recovered"
)

// aheadOfMetadata reports whether the replica leads, and its log has a later mirror generation than the metadata.
func (m *mirror) aheadOfMetadata(v *view) bool {
	return v.log.end.Mirror.generation() > m.want.Generation && m.leads(v)
}

// reinstate writes the log's mirror generation back to the metadata after `recover`, a repair or a restore has lost it
// there. Otherwise the log's write fence could be neither seen nor lifted, and later fences would be ignored. If the image
// is merely stale, the command is rejected for its old revision.
func (m *mirror) reinstate(ctx actor.Context, v *view) {
	node := v.o.Node
	if !m.aheadOfMetadata(v) {
		m.reinstateAt = 0
		return
	}
	now := node.Env.Clock.Monotonic()
	m.reinstateAt = cmp.Or(m.reinstateAt, now+reinstateAfter)
	t, log := node.View.Image().ByGroup[v.o.Group].Topic, v.log.end.Mirror
	if now < m.reinstateAt || t == nil {
		return
	}
	m.reinstateAt = 0
	old := cmp.Or(t.Mirror, &cluster.Mirror{Cluster: "unknown", SourceID: t.ID})
	if old.Generation >= log.generation() {
		return
	}
	// Without a link, since only an operator can know which cluster is the primary by now.
	next := cluster.Mirror{State: cluster.Fenced, Generation: log.generation(), Revision: old.Revision,
		SourceID: old.SourceID, Cluster: old.Cluster, Attempt: old.Attempt, DivergedFrom: old.DivergedFrom,
		FormerLink: cmp.Or(old.Link, old.FormerLink, recoveredLink)}
	if log.Sealed == next.Generation {
		next.State = cluster.Promoted
	}
	change := message.MirrorChange{Topic: t.Name, StoredAs: t.StoredAs(), Mirror: next}
	body := must.JSON(message.AlterLink{Mirrors: []message.MirrorChange{change}})
	ctx.Send(node.Metadata(), &message.MetaCommand{Kind: message.CmdAlterLink, Body: body,
		Deadline: node.Env.Clock.Now().Add(reinstateAfter)})
}

// stopAltered stops a mirror before the adoption of tiered objects makes it differ from its source. It relies on the
// metadata to recognize a mirror, since the log may have lost its mirror state too.
func stopAltered(ctx actor.Context, v *view, q *proposals, reason string) {
	if v.mirrored && v.log.end.Mirror.value().Stopped == "" {
		q.command(ctx, v, command{Kind: cmdMirror, Mirror: &mirrorChange{Stop: reason}})
	}
}

// noteMissing records in a mirror's log that offsets below before were skipped because the object store lacks them. Only the
// source's log start can show whether they have expired or are lost.
func noteMissing(ctx actor.Context, v *view, q *proposals, before kafka.Offset) {
	if v.mirrored && before > v.log.end.Mirror.value().MissingBefore {
		q.command(ctx, v, command{Kind: cmdMirror, Mirror: &mirrorChange{MissingBefore: before}})
	}
}
