package api

import (
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/peerlink"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
)

var (
	eraseRows         = tableTask(peerlink.TableErase)
	repairTable       = tableTask(peerlink.TableRepair)
	describeTableTask = tableTask(peerlink.TableTaskStatus)
)

// tableTask returns the handler that passes a call on to the table's coordinator.
func tableTask(op peerlink.TableOp) func(*Call, *admincall.TableTaskRequest, respond[admincall.TableTask]) {
	return func(c *Call, r *admincall.TableTaskRequest, reply respond[admincall.TableTask]) {
		withTable(c, r.Topic, r.ID, reply, func(im *cluster.Image, t *cluster.Table) {
			if err := im.Require(cluster.Level6, "erasing or repairing a table"); err != nil {
				reply(nil, extension.Errorf(kerror.PolicyViolation, "%v", err))
				return
			}
			if im.Fence().Detached {
				reply(nil, extension.Errorf(kerror.PolicyViolation,
					"the cluster is detached from its object store; run this on the cluster that owns the table's files"))
				return
			}
			to := peerlink.TableCoordinator(c.Client.Node, im.Stored(t.Topic))
			request := peerlink.TableTask{Op: op, Topic: t.Topic, Request: *r}
			callNode(c, peerlink.RunTableTask, to, commandPatience, request, relayed(c, to, reply))
		})
	}
}
