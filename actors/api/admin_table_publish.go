package api

import (
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
)

func publishTables(c *Call, r *admincall.PublishTablesRequest, reply respond[extension.None]) {
	node := c.Client.Node
	refuse := func(why string) { reply(nil, extension.Errorf(kerror.InvalidRequest, "%s", why)) }
	switch {
	case node.Config().TableCatalog.URI == "":
		refuse("this node has no outside catalog; set iceberg.catalog.uri on every node")
	case node.Env.Tables == nil:
		refuse("this node has no object store; start every node with --object-store")
	case node.View.Image().Fence().Detached:
		refuse("a cluster that is detached from its object store publishes nothing; see `chronik-server help object-store`")
	default:
		command := message.PublishTables{Store: node.Env.Tables.URL(), Topic: r.Topic, Replace: r.Replace}
		c.propose(message.CmdPublishTables, command, false, commandPatience, &struct{}{}, func(code kerror.Code, text string) {
			reply(&extension.None{}, extension.ErrorFor(code, text))
		})
	}
}

func pendingEntries(c *Call, r *admincall.PendingEntriesRequest, reply respond[admincall.EntryCount]) {
	withCurrentImage(c, reply, func(im *cluster.Image) {
		var pending admincall.EntryCount
		wanted := im.WantedEntries()
		for name, e := range im.RecordedEntries() {
			if e.TakeOver && (r.Topic == "" || r.Topic == e.Topic || r.Topic == wanted[name].Topic) {
				pending.Entries++
			}
		}
		reply(&pending, nil)
	})
}
