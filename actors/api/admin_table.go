package api

import (
	"cmp"
	"errors"
	"net"
	"slices"
	"strconv"

	"chronik/actors/access/gate"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
)

// withCurrentImage catches up with the cluster first, since a table that is missing here may exist.
func withCurrentImage[Resp any](c *Call, reply respond[Resp], then func(*cluster.Image)) {
	catchUpMetadata(c, commandPatience, func(stale bool) {
		if stale {
			reply(nil, extension.Errorf(kerror.RequestTimedOut, "the node's metadata may be stale; see `cluster doctor`"))
			return
		}
		then(c.Client.Node.View.Image())
	})
}

func listTables(c *Call, r *admincall.ListTablesRequest, reply respond[admincall.TableList]) {
	withCurrentImage(c, reply, func(im *cluster.Image) {
		subject, acls := c.subject(), c.Client.gate
		subject.Action, subject.Detail = admincall.ListTables.Name, "call="+admincall.ListTables.Name
		named := map[string]bool{}
		for _, name := range r.Topics {
			named[name] = true
			if err := acls.Authorize(subject, describeTopic, name); errors.Is(err, gate.ErrDenied) {
				reply(nil, extension.Errorf(kerror.TopicAuthorizationFailed, "%s needs %v %.255q", subject.Action, describeTopic, name))
				return
			}
		}
		out := admincall.TableList{Tables: []admincall.TablePositions{}}
		for _, t := range listedTables(im) {
			name := tableName(im, t)
			if len(named) > 0 && !named[name] {
				continue
			}
			visible, err := acls.Visible(subject, describeTopic, name)
			if err != nil {
				reply(nil, extension.Errorf(kerror.RequestTimedOut, "%v", err))
				return
			}
			if visible {
				out.Tables = append(out.Tables, describeTable(c, im, t))
			}
		}
		slices.SortFunc(out.Tables, func(a, b admincall.TablePositions) int {
			return cmp.Or(cmp.Compare(a.Table.Topic, b.Table.Topic), cmp.Compare(a.Table.ID, b.Table.ID))
		})
		if len(out.Tables) > 0 { // the store's address is not for everyone
			out.Catalog = describeCatalog(c)
		}
		reply(&out, nil)
	})
}

// listedTables adds the tables that are about to be created, and omits what finished drops have left.
func listedTables(im *cluster.Image) (tables []*cluster.Table) {
	for id, t := range im.Tables {
		if t.Version > 0 || t.Dropping || im.FillsTable(im.Stored(id)) {
			tables = append(tables, t)
		}
	}
	for _, topic := range im.Topics {
		if im.FillsTable(topic) && im.Tables[topic.StoredAs()] == nil {
			tables = append(tables, &cluster.Table{Topic: topic.StoredAs()})
		}
	}
	return tables
}

// tableName returns the name to which a table's ACLs apply.
func tableName(im *cluster.Image, t *cluster.Table) string {
	if topic := im.Stored(t.Topic); topic != nil {
		return topic.Name
	}
	return t.Name
}

func tableState(im *cluster.Image, t *cluster.Table) admincall.TableState {
	switch topic := im.Stored(t.Topic); {
	case im.FillsTable(topic) && im.Fence().Detached:
		return admincall.TableFrozen
	case im.FillsTable(topic) && t.Version == 0:
		return admincall.TableStarting
	case im.FillsTable(topic):
		return admincall.TableFilling
	case t.Version == 0:
		return admincall.TableDropping
	case topic == nil:
		return admincall.TableOrphaned
	}
	return admincall.TableFrozen
}

func describeTable(c *Call, im *cluster.Image, t *cluster.Table) admincall.TablePositions {
	p := &t.Progress
	out := admincall.TablePositions{Next: map[int32]int64{}, Table: admincall.Table{
		Topic: tableName(im, t), ID: t.Topic.String(), Generation: t.Generation, State: tableState(im, t),
		Rows: t.Rows, BadRows: p.BadRows, Files: t.Files, SizeBytes: t.Bytes, CommittedMs: int64(t.Committed),
		Missed: p.Missed, Diverged: p.Diverged, Gap: p.Gap, GapMs: int64(p.GapAt), Metadata: t.Metadata}}
	if store := c.Client.Node.Env.Tables; store != nil {
		out.Table.Location = store.URL() + "/" + t.Dir()
	}
	if topic := im.Stored(t.Topic); topic != nil {
		for _, partition := range topic.Partitions {
			if position, known := t.Position(partition.Index); known {
				out.Next[int32(partition.Index)] = int64(position.Next)
			}
		}
	}
	return out
}

func describeCatalog(c *Call) (out admincall.Catalog) {
	if http := c.Client.Session.HTTPPort(); http.Number != 0 {
		out.URL = http.Scheme + "://" + net.JoinHostPort(c.Client.LocalHost, strconv.Itoa(http.Number)) + admincall.CatalogPath
		out.Login = http.Login
	}
	if store := c.Client.Node.Env.Tables; store != nil {
		s3 := store.Endpoint()
		out.Store, out.S3Endpoint, out.S3Region, out.S3PathStyle = store.URL()+"/"+cluster.TablesDir, s3.URL, s3.Region, s3.PathStyle
	}
	return out
}

func dropTable(c *Call, r *admincall.DropTableRequest, reply respond[extension.None]) {
	withCurrentImage(c, reply, func(im *cluster.Image) {
		for id, t := range im.Tables {
			if id.String() == r.ID && tableName(im, t) == r.Topic { // only the name was authorized
				drop := message.DropTable{Topic: id, Generation: r.Generation}
				c.propose(message.CmdDropTable, drop, false, commandPatience, &struct{}{}, func(code kerror.Code, text string) {
					reply(&extension.None{}, extension.ErrorFor(code, text))
				})
				return
			}
		}
		reply(nil, extension.Errorf(kerror.ResourceNotFound, "topic %.255q has no such table; see `table list`", r.Topic))
	})
}
