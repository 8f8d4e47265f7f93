package api

import (
	"maps"
	"slices"

	"chronik/actors/admincall"
	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
)

func confirmExpiry(c *Call, r *admincall.ConfirmExpiryRequest, reply respond[admincall.ConfirmExpiryResponse]) {
	if r.Subject == "" {
		reply(nil, extension.ErrorFor(kerror.InvalidRequest, `nothing to confirm; name a setting, or "clock"`))
		return
	}
	im, change := c.Image(), message.SetNodeState{Confirm: r.Subject}
	for _, id := range slices.Sorted(maps.Keys(im.Nodes)) {
		row := *im.Nodes[id]
		row.Confirm(r.Subject)
		if row != *im.Nodes[id] {
			change.Nodes = append(change.Nodes, id)
		}
	}
	if len(change.Nodes) == 0 { // as always below feature level 5
		reply(&admincall.ConfirmExpiryResponse{}, nil)
		return
	}
	c.propose(message.CmdSetNodeState, change, false, commandPatience, &struct{}{}, func(code kerror.Code, text string) {
		reply(&admincall.ConfirmExpiryResponse{Changed: true}, extension.ErrorFor(code, text))
	})
}
