package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/access/auth"
	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/kerror"
)

// withoutReloads separates out the operations that only ask a node to reload the key or trust stores of some listeners. They
// change no config, so no path or password is stored.
func withoutReloads(ops []message.AlterConfig, b *config.Broker) (rest []message.AlterConfig, listeners []string) {
	for _, op := range ops {
		if op.Op == config.OpSet && op.Value != nil {
			if l := b.ReloadedListener(op.Key, *op.Value); l != "" {
				listeners = append(listeners, l)
				continue
			}
		}
		rest = append(rest, op)
	}
	return rest, listeners
}

// reloadAndAlter reloads the key and trust stores that a config change names, and sends the other changes to the metadata
// leader.
func reloadAndAlter(c *Call, want message.AlterConfigs, validateOnly bool, got *message.AlterResults,
	then func(kerror.Code, string),
) {
	rest := message.AlterConfigs{Resources: slices.Clone(want.Resources)}
	own := slices.IndexFunc(want.Resources, func(r message.AlterResource) bool {
		return r.Type == int8(kmsg.ConfigResourceTypeBroker) && r.Name == itoa(int64(c.View().NodeID))
	})
	var listeners []string
	if own >= 0 {
		rest.Resources[own].Ops, listeners = withoutReloads(want.Resources[own].Ops, c.Config())
	}
	if validateOnly || len(listeners) == 0 {
		c.command(message.CmdAlterConfigs, rest, validateOnly, commandPatience, got, then)
		return
	}
	then = c.audited(message.CmdAlterConfigs, want, got, then)
	reloader, job := c.Client.Session.ReloadStores(listeners)
	askFor(c, reloader, func(to message.ReplyTo) any { job.ReplyTo = to; return job }, func(done *auth.JobReply, ok bool) {
		if !ok {
			then(kerror.RequestTimedOut, "")
			return
		}
		if done.Err != nil {
			rest.Resources[own].Ops, rest.Resources[own].Replace = nil, false
		}
		c.propose(message.CmdAlterConfigs, rest, false, commandPatience, got, func(code kerror.Code, text string) {
			if code == kerror.None && done.Err != nil {
				got.Resources[own].Code = kerror.InvalidRequest
				got.Resources[own].Message = "Cannot reload the stores, so the old ones stay; the node's log has the cause."
			}
			then(code, text)
		})
	})
}
