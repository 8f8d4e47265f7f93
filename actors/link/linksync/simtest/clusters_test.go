//go:build e2e

package simtest

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/extension"
	"chronik/protocol/schemaapi"
)

// side is one of two simulated clusters.
type side struct {
	*actortest.Cluster
	t      *testing.T
	client *actortest.Client
}

// newClusters returns a source whose topic "t" has 100 records, and an empty cluster.
func newClusters(t *testing.T) (source, target side) {
	a := actortest.NewCluster(1, 3)
	return startClusters(t, a, a.NewNeighbor(3))
}

// newClustersWithoutSuperUser returns clusters in which everything without an ACL is allowed.
func newClustersWithoutSuperUser(t *testing.T) (source, target side) {
	a := actortest.NewCluster(1, 3)
	for _, n := range a.Nodes {
		n.Settings.Kafka["allow.everyone.if.no.acl.found"] = "true"
	}
	return startClusters(t, a, a.NewNeighbor(3))
}

func (s side) allow(resourceType, name, user, operation string) {
	s.must(kmsg.CreateACLs, 2, `{"Creations":[{"ResourceType":%q,"ResourceName":%q,"ResourcePatternType":"LITERAL",
		"Principal":"User:%s","Host":"*","Operation":%q,"PermissionType":"ALLOW"}]}`, resourceType, name, user, operation)
}

func startClusters(t *testing.T, a, b *actortest.Cluster) (source, target side) {
	for _, c := range []*actortest.Cluster{a, b} {
		for _, n := range c.Nodes {
			n.Settings.Kafka["authorizer.class.name"] = config.StandardAuthorizer
			if n.Settings.Kafka["allow.everyone.if.no.acl.found"] == "" {
				n.Settings.Kafka["super.users"] = "User:ANONYMOUS"
			}
		}
		c.StartNodes()
	}
	a.RunFor(5 * time.Second)
	source, target = side{a, t, a.NewClient("a")}, side{b, t, b.NewClient("b")}
	source.must(kmsg.CreateTopics, 5, `{"TimeoutMillis":5000,"Topics":[{"Topic":"t","NumPartitions":1,"ReplicationFactor":3}]}`)
	source.produce()
	source.must(kmsg.FindCoordinator, 3, `{"CoordinatorKey":"g"}`)
	return source, target
}

// produce appends 100 records to "t".
func (s side) produce() {
	records := batch.NewBuilder(batch.Params{})
	for range 100 {
		records.Add(1, nil, nil)
	}
	raw, _ := json.Marshal(records.Build())
	s.must(kmsg.Produce, 9, `{"Acks":-1,"TimeoutMillis":5000,"Topics":[{"Topic":"t","Partitions":[{"Records":%s}]}]}`, raw)
}

func (s side) eventually(want string, got func() string) {
	s.t.Helper()
	last := ""
	for until := s.Now + time.Minute; s.Now < until && s.Violation == nil; s.RunFor(250 * time.Millisecond) {
		last = got()
		if strings.Contains(last, want) {
			return
		}
	}
	s.t.Fatalf("want %s, got %s\nviolation: %v\nstatus: %s", want, last, s.Violation, s.status())
}

// must sends a request, given as JSON, to one broker after another until the response has no error.
func (s side) must(key kmsg.Key, version int16, format string, args ...any) (response string) {
	s.t.Helper()
	req := key.Request()
	if err := json.Unmarshal(fmt.Appendf(nil, format, args...), req); err != nil {
		s.t.Fatal(err)
	}
	req.SetVersion(version)
	s.eventually("success", func() (failures string) {
		for _, addr := range s.Servers() {
			resp, err := s.client.Await(addr, req)
			encoded, _ := json.Marshal(resp)
			response = string(encoded)
			if err == nil && strings.Count(response, `"ErrorCode":`) == strings.Count(response, `"ErrorCode":0`) {
				return "success"
			}
			failures += response
		}
		return failures
	})
	return response
}

func call[Req, Resp any](s side, c *extension.Call[Req, Resp], req Req) Resp {
	s.t.Helper()
	resp, err := actortest.AwaitCall(s.client, c, req)
	if err != nil {
		s.t.Fatal(c.Name, err)
	}
	return resp
}

func (s side) linkTo(source side) {
	call(s, admincall.LinkCreate, admincall.LinkCreateRequest{Name: "l", Source: cluster.LinkSource{Servers: source.Servers()}})
}

func (s side) status() string {
	resp, err := actortest.AwaitCall(s.client, admincall.LinkStatus, admincall.LinkStatusRequest{Name: "l"})
	return fmt.Sprintf("%+v %v", resp, err)
}

func (s side) image() *cluster.Image { return s.Nodes[0].View().Image() }
func (s side) state() string         { return string(s.image().Topics["t"].Mirror.State) }

func (s side) restart() {
	for _, n := range s.Nodes {
		n.Crash()
	}
	s.StartNodes()
	s.RunFor(5 * time.Second)
	for _, addr := range s.Servers() { // the client learns that its connections are gone
		_, _ = s.client.Await(addr, kmsg.NewPtrApiVersionsRequest())
	}
}

func (s side) commit(group string, offset int) {
	s.t.Helper()
	s.must(kmsg.OffsetCommit, 8, `{"Group":%q,"Topics":[{"Topic":"t","Partitions":[{"Offset":%d,"LeaderEpoch":1,"Metadata":"m"}]}]}`, group, offset)
}

func (s side) expectOffset(group, want string) {
	s.t.Helper()
	s.eventually(`"Offset":`+want+",", func() string { return s.must(kmsg.OffsetFetch, 7, `{"Group":%q}`, group) })
}

func (s side) registry(method, path, body string) string {
	return string(call(s, admincall.SchemaRegistry, schemaapi.Request{Method: method, Path: path, Body: []byte(body)}).Body)
}

func (s side) register(subject, avroType string) string {
	return s.registry("POST", "/subjects/"+subject+"/versions", fmt.Sprintf(`{"schema":"\"%s\""}`, avroType))
}

func (s side) expectSchema(path, want string) {
	s.t.Helper()
	s.eventually(want, func() string { return s.registry("GET", path, "") })
}
