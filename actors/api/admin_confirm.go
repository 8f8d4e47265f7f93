package api

import (
	"cmp"
	"maps"
	"slices"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
)

func confirmExpiry(c *Call, r *admincall.ConfirmExpiryRequest, reply respond[admincall.ConfirmExpiryResponse]) {
	setting := config.Inheritable(r.Subject)
	if setting == "" && r.Subject != "clock" && r.Subject != cluster.ConfirmConfigs {
		reply(nil, extension.ErrorFor(kerror.InvalidRequest,
			`nothing to confirm; name a retention setting, "clock" or "configs"`))
		return
	}
	im, change := c.Image(), message.SetNodeState{Confirm: cmp.Or(setting, r.Subject)}
	for _, id := range slices.Sorted(maps.Keys(im.Nodes)) {
		row := *im.Nodes[id]
		row.Confirm(change.Confirm)
		if row != *im.Nodes[id] {
			change.Nodes = append(change.Nodes, id)
		}
	}
	out := &admincall.ConfirmExpiryResponse{Changed: len(change.Nodes) > 0, Now: c.Client.Node.Expiry().Now.UnixMilli()}
	if r.Subject == cluster.ConfirmConfigs {
		out.Changed = im.ConfigsUnchecked
	}
	if out.Changed && setting != "" {
		members, _ := im.Members(nil)
		for _, m := range members {
			delete(m.Inherited, setting)
		}
		out.From, out.To = im.Agreement().Value(setting), config.Agree(members, im.BrokerConfigs).Value(setting)
	}
	if r.DryRun || !out.Changed { // nothing changes below feature level 5
		reply(out, nil)
		return
	}
	c.propose(message.CmdSetNodeState, change, false, commandPatience, &struct{}{}, func(code kerror.Code, text string) {
		reply(out, extension.ErrorFor(code, text))
	})
}
