package broker

import (
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/objectstore/backup"
	"chronik/actors/objectstore/restore"
)

// startBackups spawns the backup actor if the node has an object store. It must run before any peer connects, since peer
// connections deliver messages to that actor.
func (b *Broker) startBackups(ctx actor.Context) {
	if n := b.node; n.Env.Objects != nil {
		n.Backups = ctx.Spawn(n.Runtime.Props(actors.KindBackup, backup.New(n, b.st.segments.Reader(), restore.PlanTopic)))
	}
}

// checkBackupSettings reports the backup and restore settings that have no effect.
func (b *Broker) checkBackupSettings() {
	n := b.node
	backup.CheckSettings(&n.Health.Conditions, n.Config())
	if restore.CheckOptions(&n.Health.Conditions, b.o.Settings, n.View.Image().Origin) {
		b.log.Warn("ignoring --restore-from and its options: the node already has data")
	}
}
