//go:build e2e

package actortest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/objectstore/memstore"
	"chronik/protocol/acl"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
)

// operatorSteps is the number of actions in a run.
const operatorSteps = 25

// operatorAction reports whether it was possible.
type operatorAction struct {
	name   string
	weight int
	run    func(*operator) bool
}

var operatorActions = []operatorAction{
	{"create a topic", 4, (*operator).createTopic},
	{"delete a topic", 2, (*operator).deleteTopic},
	{"soft-delete a topic", 5, (*operator).softDeleteTopic},
	{"undelete a topic", 6, (*operator).undeleteTopic},
	{"purge deleted topics", 2, (*operator).purgeTopics},
	{"trim a topic", 3, (*operator).trimTopic},
	{"shorten retention", 2, (*operator).shortenRetention},
	{"change local retention", 1, (*operator).changeLocalRetention},
	{"turn tiering on or off", 2, (*operator).toggleTiering},
	{"take a point", 5, (*operator).takePoint},
	{"delete a point", 1, (*operator).deletePoint},
	{"restore a topic", 3, (*operator).restoreTopic},
	{"restore the cluster", 1, (*operator).restoreCluster},
	{"copy the disks", 2, (*operator).copyDisks},
	{"roll back", 3, (*operator).rollBack},
	{"start a clone", 2, (*operator).startClone},
	{"detach the clone", 1, (*operator).detachClone},
	{"promote the clone", 2, (*operator).promoteClone},
	{"remove the clone", 3, (*operator).removeClone},
	{"recover", 2, (*operator).recoverSurvivor},
	{"elect an unclean leader", 5, (*operator).electUnclean},
	{"obey doctor", 4, (*operator).obeyDoctor},
	{"replace a disk", 1, (*operator).replaceDisk},
	{"corrupt a log and repair it", 2, (*operator).repairLog},
	{"fill the bucket", 1, (*operator).fillBucket},
	{"fill the disks", 1, (*operator).fillDisks},
	{"lose an object", 1, (*operator).loseObject},
	{"lose an object that is still local", 1, (*operator).loseLocalObject},
	{"lose the store or the majority", 1, (*operator).outage},
	{"random faults", 1, (*operator).randomFaults},
	{"join a node without a file", 2, (*operator).joinNode},
	{"change one node's file", 2, (*operator).changeFile},
	{"change one node's clock", 2, (*operator).changeClock},
	{"put one node back from a copy", 3, (*operator).putNodeBack},
	{"lose the controllers", 2, (*operator).loseControllers},
	{"lose a node", 2, (*operator).loseNode},
	{"start or freeze a table", 3, (*operator).toggleTable},
	{"set a table's retention", 1, (*operator).expireRows},
	{"drop a table", 1, (*operator).dropTable},
	{"erase a key", 2, (*operator).eraseKey},
	{"erase old rows", 2, (*operator).eraseBefore},
	{"lose a table's file and repair it", 2, (*operator).repairTable},
	{"attach a table", 3, (*operator).attachTable},
	{"copy another cluster's table late", 5, (*operator).copyTableLate},
	{"run a copy on a copied store", 1, (*operator).runOnCopiedStore},
}

// operator runs a cluster with tiering, tables, backups, compaction, transactions and ACLs, and draws one action after the
// other. Each copy of the cluster has a world of its own; they share the store, and their clocks advance together.
type operator struct {
	t       *testing.T
	rand    *rand.Rand
	stores  *ObjectStores
	outside *OutsideCatalog
	counts  map[string]int // of actions and events
	// schedule is backup.interval.ms. Even seeds have none: the newest point keeps all live objects, which hides faults.
	schedule string

	sites    []*site // the owner of the prefix, and perhaps a clone
	snapshot *diskSnapshot
	points   []savedPoint
	iceberg  tableModels
	// deleted has the topics that an owner has deleted, and that no later owner has had. That consent outlasts a rollback.
	deleted map[kafka.TopicID]bool

	now         time.Duration
	advancing   bool
	bucketFull  bool
	serial, day int
	uncommitted map[string]bool // values
	hash        uint64          // of the worlds that have ended

	erasedByTime bool
}

func TestSimulationOperator(t *testing.T) {
	suite.Require(t, suite.Integration)
	counts := map[string]int{"deleted object": 0, "finding": 0, "commit": 0, "catalog POST": 0, "catalog DELETE": 0}
	for _, a := range operatorActions {
		counts[a.name] = 0
	}
	ran := suite.Seeds(t, 4, 200, func(t *testing.T, seed uint64) { operate(t, seed, counts) })
	t.Log(counts)
	for what, n := range counts {
		if n == 0 && ran >= 35 {
			t.Errorf("in %d seeds this never happened: %s", ran, what)
		}
	}
}

func TestOperatorIsDeterministic(t *testing.T) {
	suite.Require(t, suite.Integration)
	if a, b := operate(t, 5, map[string]int{}), operate(t, 5, map[string]int{}); a != b {
		t.Errorf("the first run has the trace %x, the second %x", a, b)
	}
}

// operate runs a seed, and returns the hash of its trace.
func operate(t *testing.T, seed uint64, counts map[string]int) uint64 {
	o := newOperator(t, seed, operatorLayouts[seed%uint64(len(operatorLayouts))], counts)
	o.setTable(o.owner().names()[0], true)
	o.checkTables()
	o.copyDisks()
	var deck []operatorAction
	for _, a := range operatorActions {
		deck = append(deck, slices.Repeat([]operatorAction{a}, a.weight)...)
	}
	for step := 0; step < operatorSteps; {
		a := oneOf(o.rand, deck...)
		t.Logf("%v: %s", o.now, a.name)
		if !a.run(o) {
			t.Log("    not possible")
			continue
		}
		step++
		counts[a.name]++
		for _, id := range o.owner().deleted {
			o.deleted[id] = true
		}
		for _, topic := range o.owner().held() {
			delete(o.deleted, topic.id)
		}
		for _, s := range o.sites {
			o.write(s)
			o.checkSite(s)
		}
		o.checkTables()
	}
	o.finish()
	return o.hash
}

// newOperator starts a cluster with a tiered and a compacted topic, and copies its disks.
func newOperator(t *testing.T, seed uint64, nodes layout, counts map[string]int) *operator {
	o := &operator{t: t, rand: rand.New(rand.NewPCG(seed, 0x09e7a)), counts: counts, uncommitted: map[string]bool{},
		deleted: map[kafka.TopicID]bool{}, iceberg: tableModels{}, schedule: fmt.Sprint(seed % 2 * 3000)}
	o.stores = &ObjectStores{Before: o.checkRequest}
	o.outside = NewOutsideCatalog(t, o.stores)
	s := o.newSite(nodes, ObjectStoreURL, &dataModel{topics: map[string]*topicModel{}})
	s.Boot()
	s.c.awaitBrokers()
	s.AwaitWritable()
	s.Ask(s.client.anyBroker, CreateACLRequest((&revocation{topic: deniedTopic}).deny(), acl.ACL{Resource: acl.Topic,
		Pattern: acl.Literal, Name: "*", Principal: acl.Everyone, Host: "*", Operation: acl.All, Permission: acl.Allow}),
		func(r kmsg.Response) bool { return r.(*kmsg.CreateACLsResponse).Results[0].ErrorCode == 0 })
	o.create(s, &topicModel{tiered: true})
	o.create(s, &topicModel{compacted: true})
	s.Await("a transaction coordinator", func() bool { return s.begin(s.names()) != nil })
	o.copyDisks()
	return o
}

// finish takes away all that could hide a loss: the clone's notice, restore points, earlier prefixes and caches.
func (o *operator) finish() {
	o.t.Logf("%v: finish", o.now)
	o.removeClone()
	s := o.owner()
	for len(s.softDeleted) > 0 {
		o.undelete(s, o.newName("topic"))
	}
	s.AwaitIndependence()
	for len(o.points) > 0 {
		o.deletePoint()
	}
	s.c.RunFor(12 * time.Second)
	o.obeyDoctor()
	maps.DeleteFunc(o.stores.stores, func(url string, _ *memstore.Memory) bool { return url != s.url() })
	s.RestartAll()
	o.checkSite(s)
	o.checkTables()
	for _, name := range s.names() {
		s.Send(name, Epoch)
	}
	s.Await("expiry on all nodes", func() bool {
		return !slices.ContainsFunc(s.c.Nodes, func(n *Node) bool { return n.Handle.Node.Expiry().Paused })
	})
	o.stop(s)
}

// newSite prepares a cluster with empty disks.
func (o *operator) newSite(nodes layout, url string, m *dataModel) *site {
	clients := newRestoreCluster(o.t, o.rand.Uint64(), nodes.brokers+nodes.controllers, o.stores, url)
	s := &site{tieredCluster: &tieredCluster{lossClients: clients}, dataModel: m, protected: true}
	if nodes.controllers > 0 {
		s.c.Dedicate(nodes.controllers)
	}
	s.c.Now = o.now
	for _, n := range s.c.Nodes {
		maps.Copy(n.Settings.Kafka, map[string]string{"authorizer.class.name": config.StandardAuthorizer,
			"allow.everyone.if.no.acl.found": "true", "auto.create.topics.enable": "false",
			"log.retention.check.interval.ms": "1000", "backup.interval.ms": o.schedule, "backup.retention.ms": "3000"})
		useCommonFile(n)
	}
	o.useCatalog(s)
	o.sites = append(o.sites, s)
	o.advanceOthers(s)
	return s
}

// advanceOthers keeps the other worlds at the time of s, whenever s is the one that runs.
func (o *operator) advanceOthers(s *site) {
	s.c.After(10*time.Millisecond, func() { o.advanceOthers(s) })
	if o.advancing {
		return
	}
	o.advancing, o.now, o.stores.world = true, max(o.now, s.c.Now), s.c.World
	for _, other := range o.sites {
		if other.c.Now < s.c.Now {
			other.c.RunFor(s.c.Now - other.c.Now)
		}
		if other.c.Violation != nil {
			o.t.Fatal(other.c.Violation)
		}
	}
	o.advancing = false
}

func (o *operator) stop(s *site) {
	if s.c.Violation != nil {
		o.t.Fatal(s.c.Violation)
	}
	for _, n := range s.c.Nodes {
		n.Leave()
	}
	o.hash = 31*o.hash + s.c.Hash()
	o.sites = slices.DeleteFunc(o.sites, func(other *site) bool { return other == s })
}

func (o *operator) owner() *site { return o.sites[0] }

func (o *operator) anySite() *site {
	i := o.rand.IntN(len(o.sites))
	if i > 0 {
		o.t.Log("    on the clone")
	}
	return o.sites[i]
}

func (o *operator) newName(prefix string) string {
	o.serial++
	return fmt.Sprint(prefix, o.serial)
}

// object returns the content of an object in the owner's prefix, or nil.
func (o *operator) object(key string) []byte {
	content, _ := o.stores.At(o.owner().url()).Get(o.t.Context(), key, 1<<30)
	return content
}

func (o *operator) must(err error) {
	o.t.Helper()
	if err != nil {
		o.t.Fatal(err)
	}
}
