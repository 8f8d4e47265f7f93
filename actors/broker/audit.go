package broker

import (
	"path"

	"github.com/VictoriaMetrics/metrics"
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/access/audit"
	"chronik/actors/message"
)

// openAudit gives the node its audit.Log. Every node has one, since `cluster secure` turns ACLs on at run time.
func openAudit(n *actors.Node) (err error) {
	a := &n.Config().Access
	file, set := a.AuditFile, n.Metrics
	if file != "" && !path.IsAbs(file) {
		file = path.Join(n.DataDir, file)
	}
	if set == nil {
		set = metrics.NewSet()
	}
	n.Audit, err = audit.Open(n.Env, set, file, a.AuditMaxBytes)
	return err
}

func (b *Broker) startAudit(ctx actor.Context) {
	if n := b.node; n.Audit != nil {
		n.Audit.Start(n.Runtime.System, func(produce func() actor.Actor) *actor.PID {
			return ctx.Spawn(n.Runtime.Props(actors.KindAudit, produce))
		})
	}
}

// closeAudit is the step of the shutdown that makes the audit log durable.
func (b *Broker) closeAudit(ctx actor.Context) {
	if pid := b.node.Audit.PID(); pid != nil {
		ctx.Send(pid, &message.Shutdown{ReplyTo: message.ReplyTo{PID: ctx.Self()}})
		return
	}
	b.shutdownAnswered(ctx)
}
