package broker

import (
	"errors"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/provision"
)

// forwarded runs a step that a broker has authorized and passed on to this dedicated controller.
func (p *provisioning) forwarded(ctx actor.Context, r provision.Request,
	reconfigure func(actor.Context)) (provision.Status, error) {
	if !r.Step.OnEveryNode() || p.settings.Role != config.ControllerOnly {
		return provision.Status{}, errors.New("this step cannot be forwarded to this node")
	}
	return p.run(ctx, &message.Provision{Request: r}, reconfigure).Status, nil
}

// controllersObstacle returns why the command that sends a request cannot prepare the dedicated controllers, or "". If
// the command continued, the brokers would require a secret that the controllers lack.
func controllersObstacle(im *cluster.Image, r *provision.Request) string {
	if !im.HasControllers() {
		return ""
	}
	if err := im.Require(cluster.Level5, "securing dedicated controllers"); err != nil {
		return err.Error()
	}
	if !r.KnowsControllers {
		return "the cluster has dedicated controllers, which this release of the command cannot reach; upgrade it"
	}
	return ""
}

// controllers returns the dedicated controllers that the command must prepare, and whether each is connected.
func (p *provisioning) controllers() map[int32]bool {
	im, connected := p.node.View.Image(), map[int32]bool{}
	for id := range im.Nodes {
		if im.IsController(id) && im.AtLeast(cluster.Level5) {
			connected[int32(id)] = p.node.View.Online(id)
		}
	}
	return connected
}
