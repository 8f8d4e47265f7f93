package api

import (
	"cmp"
	"errors"
	"maps"
	"net"
	"slices"
	"strconv"
	"time"

	"chronik/actors/access/gate"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/peerlink"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

const staleText = "the node's metadata may be stale; see `cluster doctor`"

// withCurrentImage catches up with the metadata log and passes the image to the callback, or fails the call if it cannot
// catch up. A stale image could lack a table that exists.
func withCurrentImage[Resp any](c *Call, reply respond[Resp], then func(*cluster.Image)) {
	catchUpMetadata(c, commandPatience, func(stale bool) {
		if stale {
			reply(nil, extension.ErrorFor(kerror.RequestTimedOut, staleText))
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
		if len(out.Tables) > 0 { // only callers who may see a table learn the store's address
			out.Catalog = describeCatalog(c)
		}
		markStalled(c, im, out.Tables, func() { reply(&out, nil) })
	})
}

// listedTables returns the tables to list. It includes tables that are about to be created, and omits the metadata entries
// that remain of dropped tables.
func listedTables(im *cluster.Image) (tables []*cluster.Table) {
	for id, t := range im.Tables {
		if t.Version > 0 || t.Seed != nil || t.Dropping || im.FillsTable(im.Stored(id)) {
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
	case t.Seed != nil:
		return admincall.TableRestoring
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
	p := t.FinalProgress(kafka.Timestamp(c.Now().UnixMilli()))
	out := admincall.TablePositions{Next: map[int32]int64{}, Table: admincall.Table{
		Topic: tableName(im, t), ID: t.ID().String(), Generation: t.Generation, State: tableState(im, t),
		Rows: t.Rows, BadRows: p.BadRows, Files: t.Files, SizeBytes: t.Bytes, CommittedMs: int64(t.Committed),
		Missed: p.Missed, Diverged: p.Diverged, Gap: p.Gap, GapMs: int64(p.GapAt), Metadata: t.Metadata}}
	out.Table.Stranded = im.Stranded(t)
	out.Table.RetentionMs = max(im.TableConfig(t.Topic).Retention.Milliseconds(), 0)
	if t.Seed != nil {
		out.Table.Rows = t.Seed.Rows
	}
	if readable, _ := c.Client.gate.Visible(c.subject(), readTopic, out.Table.Topic); !readable {
		p.Columns.Splits, p.Columns.Renames = nil, nil // like Reasons, these reveal column names
		p.Quality.Reasons = nil
	}
	describeColumns(&out.Table, &p)
	if store := c.Client.Node.Env.Tables; store != nil {
		out.Table.Location = store.TableURL() + "/" + t.Dir()
	}
	if topic := im.Stored(t.Topic); topic != nil {
		out.Table.Name = topic.TableName()
		for _, partition := range topic.Partitions {
			if position, known := t.Position(partition.Index); known && !position.Attached {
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
		out.Store = store.TableURL() + "/" + cluster.TablesDir
		out.S3Endpoint = s3.URL
		out.S3Region = s3.Region
		out.S3PathStyle = s3.PathStyle
	}
	return out
}

// withTable looks up a table by id and passes it to the callback. The name must match too, since only the name was
// authorized.
func withTable[Resp any](c *Call, name, id string, reply respond[Resp], then func(*cluster.Image, *cluster.Table)) {
	withCurrentImage(c, reply, func(im *cluster.Image) {
		for _, t := range im.Tables {
			if t.ID().String() == id && tableName(im, t) == name {
				then(im, t)
				return
			}
		}
		reply(nil, extension.Errorf(kerror.ResourceNotFound, "topic %.255q has no such table; see `table list`", name))
	})
}

func dropTable(c *Call, r *admincall.DropTableRequest, reply respond[extension.None]) {
	withTable(c, r.Topic, r.ID, reply, func(_ *cluster.Image, t *cluster.Table) {
		drop := message.DropTable{Topic: t.Topic, Home: t.Home, Generation: r.Generation}
		c.propose(message.CmdDropTable, drop, false, commandPatience, &struct{}{}, func(code kerror.Code, text string) {
			reply(&extension.None{}, extension.ErrorFor(code, text))
		})
	})
}

func attachTable(c *Call, r *admincall.AttachTableRequest, reply respond[admincall.AttachedTable]) {
	withTable(c, r.From, r.ID, reply, func(im *cluster.Image, t *cluster.Table) {
		topic := im.Topics[r.Topic]
		if topic == nil {
			reply(nil, extension.Errorf(kerror.UnknownTopicOrPartition, "topic %.255q does not exist", r.Topic))
			return
		}
		if err := authorizeSubject(c, admincall.AttachTable.Name, im.TableConfig(t.Topic).Values.Subject); err != nil {
			reply(nil, err)
			return
		}
		attach := message.AttachTable{Table: t.ID(), Topic: topic.StoredAs(), At: kafka.Timestamp(c.Client.Node.Stamp().UnixMilli())}
		var retention time.Duration
		c.propose(message.CmdAttachTable, attach, r.DryRun, commandPatience, &retention, func(code kerror.Code, text string) {
			reply(&admincall.AttachedTable{RetentionMs: max(retention.Milliseconds(), 0)}, extension.ErrorFor(code, text))
		})
	})
}

// markStalled asks every node which of the listed tables are stalled. Nodes that do not answer within a second are
// ignored, since their partitions, and so their tables, pass to other nodes.
func markStalled(c *Call, im *cluster.Image, tables []admincall.TablePositions, done func()) {
	if len(tables) == 0 {
		done()
		return
	}
	stalled, open := map[string]bool{}, len(im.Nodes)
	answered := func(topics []kafka.TopicID, _ error) {
		for _, id := range topics {
			stalled[cmp.Or(im.Tables[id], &cluster.Table{Topic: id}).ID().String()] = true
		}
		open--
		if open > 0 {
			return
		}
		for i := range tables {
			t := &tables[i].Table
			t.Stalled = stalled[t.ID]
			if t.Stalled && t.State.Enabled() {
				t.State = admincall.TableStalled
			}
		}
		done()
	}
	for _, id := range slices.Sorted(maps.Keys(im.Nodes)) {
		callNode(c, peerlink.StalledTables, im.Nodes[id].Replica, time.Second, extension.None{}, answered)
	}
}
