package api

import (
	"cmp"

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
	for _, n := range im.Confirmed(change.Confirm) {
		change.Nodes = append(change.Nodes, n.ID)
	}
	out := &admincall.ConfirmExpiryResponse{Changed: len(change.Nodes) > 0, Now: c.Client.Node.Expiry().Now.UnixMilli()}
	if r.Subject == cluster.ConfirmConfigs {
		out.Changed = im.ConfigsUnchecked
	}
	if out.Changed && setting != "" {
		agreed := im.Agreement()
		out.From, out.To = agreed.Value(setting), agreed.Released(setting).Value(setting)
	}
	if r.DryRun || !out.Changed { // nothing changes below feature level 5
		reply(out, nil)
		return
	}
	c.propose(message.CmdSetNodeState, change, false, commandPatience, &struct{}{}, func(code kerror.Code, text string) {
		reply(out, extension.ErrorFor(code, text))
	})
}
