//go:build e2e

package actortest

import (
	"fmt"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/protocol/config"
)

// topicsWithTables have a table in each cluster. No step of a cutover names a row, so none may leave a table.
var topicsWithTables = []string{"t", ledgerTopic}

type rowID struct {
	partition int32
	offset    int64
	value     string
}

type rowSet map[rowID]bool

// useTables gives each cluster a store of its own. It must be called before the nodes start.
func (x *cutover) useTables() {
	x.rows = map[*Cluster]rowSet{}
	for _, c := range x.both() {
		c.UseObjectStore(nil, ObjectStoreURL)
		x.t.Cleanup(c.EndJobs)
		x.rows[c] = rowSet{}
	}
}

// enableTables configures both clusters, since a link does not copy these configs.
func (x *cutover) enableTables() {
	if x.rows == nil {
		return
	}
	for _, c := range x.both() {
		client := c.NewClient("admin")
		for _, topic := range topicsWithTables {
			req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
				ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
					{Name: config.TableEnable, Value: new("true")}, {Name: config.TableInterval, Value: new("2000")}}}}}
			x.await("the table of "+topic, func() bool {
				r, err := client.Await("", req)
				return err == nil && r.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode == 0
			})
		}
		x.watchRows(c, map[string]bool{})
	}
}

// watchRows notes the rows of each new version. read has the metadata files that it has seen.
func (x *cutover) watchRows(c *Cluster, read map[string]bool) {
	x.After(time.Second, func() { x.watchRows(c, read) })
	v := c.newestView()
	if v == nil {
		return
	}
	for _, t := range v.Image().SortedTables() {
		if file := t.Dir() + t.Metadata; !read[file] {
			read[file] = true
			maps.Copy(x.rows[c], x.rowsOf(c, t))
		}
	}
}

func (x *cutover) rowsOf(c *Cluster, t *cluster.Table) rowSet {
	set := rowSet{}
	if t == nil || t.Version == 0 {
		return set
	}
	rows, err := TableRows(c.Objects.At(ObjectStoreURL), t)
	if err != nil {
		x.Fail("the table of %s: %v", t.Name, err)
	}
	for _, row := range rows {
		set[rowID{row.Partition, row.Offset, string(row.Value)}] = true
	}
	return set
}

// awaitRows waits until the tables of a cluster's topics have the committed records, and all rows that were seen there.
func (x *cutover) awaitRows(c *Cluster) {
	want, client := maps.Clone(x.rows[c]), c.NewClient("reader")
	for _, topic := range topicsWithTables {
		for p := range cutoverTopics[topic] {
			for _, r := range client.ReadLog(topic, p).Committed() {
				want[rowID{p, int64(r.Offset), string(r.Value)}] = true
			}
		}
	}
	for end := x.Now + 2*time.Minute; x.Violation == nil; x.RunFor(time.Second) {
		lacking, progress := maps.Clone(want), ""
		for _, name := range topicsWithTables {
			if topic := topicOf(c, name); topic != nil {
				table := c.newestView().Image().Tables[topic.StoredAs()]
				have := x.rowsOf(c, table)
				maps.DeleteFunc(lacking, func(row rowID, _ bool) bool { return have[row] })
				progress += fmt.Sprintf("\n%s: %+v", name, table)
			}
		}
		if len(lacking) == 0 {
			return
		}
		if x.Now > end {
			x.t.Fatalf("the tables at %v lack %d rows: %.500s%s", c.Servers(), len(lacking), fmt.Sprint(lacking), progress)
		}
	}
}

// perhapsAwaitRows lets the next step find tables that have caught up, or that lag.
func (x *cutover) perhapsAwaitRows(c *Cluster) {
	if x.rows != nil && x.Rand.IntN(2) == 0 {
		x.awaitRows(c)
	}
}

func (x *cutover) verifyTables() {
	if x.rows == nil {
		return
	}
	for _, c := range x.both() {
		x.awaitRows(c)
	}
}
