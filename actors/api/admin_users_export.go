package api

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"time"

	"chronik/actors/admincall"
	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
	"chronik/protocol/sasl"
)

// exportUsers first catches up with the cluster, since the caller deletes the users that are missing.
func exportUsers(c *Call, _ *extension.None, reply respond[admincall.UsersExport]) {
	const timeout = 3 * time.Second
	barrier := func(to message.ReplyTo) any {
		return &message.MetaCommand{ReplyTo: to, Kind: message.CmdBarrier, Deadline: c.Now().Add(timeout)}
	}
	c.AskWithin(timeout, c.Client.Node.Metadata(), barrier, func(answer any) {
		if got, ok := answer.(*message.MetaCommandReply); !ok || !got.Caught() {
			reply(nil, extension.Errorf(kerror.RequestTimedOut, "the node cannot reach its metadata leader"))
			return
		}
		im := c.Client.Node.View.Image()
		export := &admincall.UsersExport{Users: map[string][]sasl.Credential{}, Quotas: im.Rules().Quotas.Entries()}
		for name, credentials := range im.Users.All() {
			for _, stored := range credentials {
				export.Users[name] = append(export.Users[name], stored.Credential)
			}
		}
		digest := sha256.New()
		if err := json.NewEncoder(digest).Encode(export); err != nil {
			reply(nil, extension.Errorf(kerror.UnknownServerError, "%v", err))
			return
		}
		export.Digest = hex.EncodeToString(digest.Sum(nil))
		reply(export, nil)
	})
}

func usersDigest(c *Call, r *extension.None, reply respond[admincall.UsersExport]) {
	exportUsers(c, r, func(export *admincall.UsersExport, err *extension.Error) {
		if err == nil {
			export = &admincall.UsersExport{Digest: export.Digest}
		}
		reply(export, err)
	})
}
