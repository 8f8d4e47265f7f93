package api

import (
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/peerlink"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
)

func tableColumns(c *Call, r *admincall.TableColumnsRequest, reply respond[[]admincall.Column]) {
	withCurrentImage(c, reply, func(im *cluster.Image) {
		topic, self := im.Topics[r.Topic], c.Client.Node.Self()
		if topic == nil || im.Tables[topic.StoredAs()] == nil {
			reply(nil, extension.Errorf(kerror.ResourceNotFound, "topic %.255q has no table; see `table list`", r.Topic))
			return
		}
		callNode(c, peerlink.TableColumns, self, commandPatience, topic.StoredAs(), relayed(c, self, reply))
	})
}

// describeColumns copies the column changes and bad-row statistics from a table's progress into t.
func describeColumns(t *admincall.Table, p *cluster.TableProgress) {
	t.UpgradedColumns, t.MostlyBad = p.Columns.Upgraded, p.Quality.MostlyBad()
	t.Splits, t.SplitCount = append([]string{}, p.Columns.Splits...), p.Columns.SplitCount
	t.Renames, t.RenameCount = append([]string{}, p.Columns.Renames...), p.Columns.RenameCount
	t.DivergedColumn = p.Columns.Diverged
	t.BadRowReasons = []admincall.BadRowReason{}
	for _, r := range p.Quality.Reasons {
		t.BadRowReasons = append(t.BadRowReasons, admincall.BadRowReason{Reason: r.Text, Rows: r.Rows, LastMs: int64(r.LastAt)})
	}
}
