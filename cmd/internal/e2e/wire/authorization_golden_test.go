//go:build e2e

package wire

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"net"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/api"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/config"
)

// The clients of the authorization goldens are all anonymous, and differ by their loopback addresses.
const (
	allowedHost = "127.0.0.1"
	deniedHost  = "127.0.0.2"
	partlyHost  = "127.0.0.3"
)

// The brokers start open, so that the allowed client can create the first ACLs. These then cover every resource.
var accessConfigs = []string{"authorizer.class.name=" + config.StandardAuthorizer,
	"allow.everyone.if.no.acl.found=true",
	"transaction.state.log.num.partitions=2", "share.coordinator.state.topic.num.partitions=2",
	"group.consumer.assignment.interval.ms=0", "group.share.assignment.interval.ms=0",
	"log.segment.bytes=1073741824", "log.retention.hours=168"}

// TestAuthorizationGoldens sends every API, in every version, as a denied and as a partly allowed client, and in
// its newest version as an allowed one. The answers must be those of Apache Kafka with its StandardAuthorizer.
func TestAuthorizationGoldens(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	recorded := map[string]exchange{}
	for _, x := range exchangesOf(t, "authorization") {
		recorded[x.Step] = x
	}
	n := e2e.StartStandalone(t, "--advertised-addr", "localhost", "--config",
		e2e.ConfigFile(t, slices.Concat(goldenConfigs, accessConfigs)...))
	played, failed := playAccess(t, n.Addr), 0
	for _, x := range played {
		want, _ := base64.StdEncoding.DecodeString(recorded[x.Step].Response)
		got, _ := base64.StdEncoding.DecodeString(x.Response)
		if len(want) == 0 || len(got) == 0 {
			t.Errorf("%s has no answer, or TestCaptureAuthorization has not recorded it", x.Step)
			continue
		}
		if diff := compare(x, want, got, nil); diff != "" {
			failed++
			if failed <= goldenShown {
				t.Errorf("%s: %s", x.Step, diff)
			}
		}
	}
	t.Logf("%d exchanges, %d differ", len(played), failed)
	for _, key := range api.Keys() {
		token := kmsg.Key(key) == kmsg.CreateDelegationToken || kmsg.Key(key) == kmsg.DescribeDelegationToken
		if !token && api.NeedsPermission(key) && // tokens need a login: see TestDelegationTokens
			!slices.ContainsFunc(played, func(x exchange) bool { return x.Key == key }) {
			t.Errorf("accessRequests has no %s", kmsg.Key(key).Name())
		}
	}
}

// TestGoldensThroughTheGate: a client that may do everything gets the answers of a node without an authorizer.
func TestGoldensThroughTheGate(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	for _, area := range areas(t) {
		if area != "acls" {
			t.Run(area, func(t *testing.T) { playGoldens(t, area, accessConfigs[:2]...) })
		}
	}
}

// TestCaptureAuthorization records Apache Kafka's answers for TestAuthorizationGoldens.
func TestCaptureAuthorization(t *testing.T) {
	suite.Require(t, suite.Extended)
	if os.Getenv("CHRONIK_CAPTURE") == "" {
		t.Skip("set CHRONIK_CAPTURE=all to record Apache Kafka's answers anew")
	}
	var out bytes.Buffer
	for _, x := range playAccess(t, e2e.StartKafka(t, "512m", slices.Concat(goldenConfigs, accessConfigs)...).Addr) {
		line, err := json.Marshal(map[string]string{"Step": x.Step, "Response": x.Response})
		if err != nil {
			t.Fatal(err)
		}
		out.Write(append(line, '\n'))
	}
	if err := os.WriteFile(wire("authorization"+golden), out.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}

// accessPlay is one run of the requests against a broker.
type accessPlay struct {
	t      *testing.T
	addr   string
	conns  map[string]net.Conn
	ids    map[string][16]byte
	played []exchange
}

func playAccess(t *testing.T, addr string) []exchange {
	p := &accessPlay{t: t, addr: addr, conns: map[string]net.Conn{}, ids: map[string][16]byte{}}
	p.prepare()
	for _, r := range restrictedRequests {
		p.restricted(r.accessRequest, r.from)
	}
	for _, r := range accessRequests {
		p.restricted(r, 0)
		p.record(allowedHost, r, newest(r.key), "ok", "ok")
	}
	for _, g := range liveGroups {
		// Joining again does no harm, and brings an assignment that was not ready the first time.
		p.until(allowedHost, g[1], `"Topic":"no-t"|"SourceTopics":[^]]*"no-t"`, g[0])
		p.restricted(g[1], 0)
	}
	return p.played
}

func (p *accessPlay) conn(host string) net.Conn {
	if p.conns[host] == nil {
		_, port, _ := net.SplitHostPort(p.addr)
		d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(host)}}
		conn, err := d.Dial("tcp", net.JoinHostPort(allowedHost, port))
		if err != nil {
			p.t.Fatal(err)
		}
		p.t.Cleanup(func() { _ = conn.Close() })
		p.conns[host] = conn
	}
	return p.conns[host]
}

// servedVersions returns the versions of an API. They are Apache Kafka's too.
func servedVersions(key kmsg.Key) (versions []int16) {
	for v := range kmsg.RequestForKey(int16(key)).MaxVersion() + 1 {
		if _, served := api.Find(int16(key), v); served {
			versions = append(versions, v)
		}
	}
	return versions
}

func newest(key kmsg.Key) int16 { return slices.Max(append(servedVersions(key), 0)) }

// restricted plays a request as the denied client, and as the partly allowed one with each kind of group and
// transactional id.
func (p *accessPlay) restricted(r accessRequest, from int16) {
	for _, v := range servedVersions(r.key) {
		if v < from {
			continue
		}
		p.record(deniedHost, r, v, "ok", "ok")
		if strings.Contains(r.body, "$g") {
			p.record(partlyHost, r, v, "see", "ok")
		}
		if strings.Contains(r.body, "$x") {
			p.record(partlyHost, r, v, "ok", "no")
		}
		p.record(partlyHost, r, v, "ok", "ok")
	}
}

func (p *accessPlay) record(host string, r accessRequest, version int16, group, txn string) {
	if _, served := api.Find(int16(r.key), version); !served {
		return
	}
	x, _ := p.send(host, r, version, group, txn)
	x.Step = fmt.Sprintf("%s v%d %08x from %s as %s-g %s-x", x.API, version, crc32.ChecksumIEEE([]byte(r.body)), host,
		group, txn)
	p.played = append(p.played, x)
}

var (
	repeatedText = regexp.MustCompile(`<[^>]*>`)
	namedTopicID = regexp.MustCompile(`\$id\(([^)]*)\)`)
)

// send returns the exchange and its response as JSON.
func (p *accessPlay) send(host string, r accessRequest, version int16, group, txn string) (exchange, string) {
	p.t.Helper()
	body := repeatedText.ReplaceAllStringFunc(r.body, func(text string) string {
		var items []string
		for _, name := range accessTopics {
			items = append(items, strings.NewReplacer("$t", name, "$id", "$id("+name+")").Replace(text[1:len(text)-1]))
		}
		return strings.Join(items, ",")
	})
	body = namedTopicID.ReplaceAllStringFunc(body, func(text string) string {
		id, ok := p.ids[text[4:len(text)-1]]
		if !ok {
			binary.BigEndian.PutUint32(id[4:], crc32.ChecksumIEEE([]byte(text)))
		}
		return strings.ReplaceAll(fmt.Sprint(id), " ", ",")
	})
	body = strings.NewReplacer("$g", group+"-g", "$x", txn+"-x", "$batch", oneRecordBatch(false),
		"$txnbatch", oneRecordBatch(true), "$m", "AAAAAAAAAAAAAAAAAAAA"+host[len(host)-1:]+"Q").Replace(body)
	req := kmsg.RequestForKey(int16(r.key))
	reflect.ValueOf(req).MethodByName("Default").Call(nil)
	if err := json.Unmarshal([]byte(body), req); err != nil {
		p.t.Fatalf("%s: %v", body, err)
	}
	req.SetVersion(version)
	x := exchange{API: r.key.Name(), Key: int16(r.key), Version: version}
	raw, err := ask(p.conn(host), kmsg.NewRequestFormatter(kmsg.FormatterClientID("c")).AppendRequest(nil, req, 1)[4:], x)
	if err != nil {
		p.t.Errorf("%s v%d from %s: %.200s: %v", x.API, version, host, body, err)
		delete(p.conns, host)
		return x, ""
	}
	resp, err := decode(x, raw)
	if err != nil {
		p.t.Errorf("%s v%d from %s: %v", x.API, version, host, err)
	}
	if created, ok := resp.(*kmsg.CreateTopicsResponse); ok && !strings.Contains(body, "ValidateOnly") {
		for _, t := range created.Topics {
			p.ids[t.Topic] = t.TopicID
		}
	}
	text, _ := json.Marshal(resp)
	x.Response = base64.StdEncoding.EncodeToString(raw)
	return x, string(text)
}

// until repeats a request, each time after the allowed client's others, until its response matches a pattern. It
// returns the submatches.
func (p *accessPlay) until(host string, r accessRequest, pattern string, others ...accessRequest) (found []string) {
	p.t.Helper()
	e2e.Eventually(p.t, time.Minute, r.key.Name(), func() error {
		for _, other := range others {
			p.send(allowedHost, other, newest(other.key), "", "")
		}
		version := newest(r.key)
		if r.key == kmsg.AddPartitionsToTxn {
			version = 3
		}
		_, text := p.send(host, r, version, "", "")
		found = regexp.MustCompile(pattern).FindStringSubmatch(text)
		if found == nil {
			return fmt.Errorf("%s does not match %s", text, pattern)
		}
		return nil
	})
	return found
}

// prepare creates ACLs, topics, groups with offsets, and open transactions.
func (p *accessPlay) prepare() {
	var acls []string
	grant := func(host, resource, pattern, name, op, permission string) {
		acls = append(acls, fmt.Sprintf(`{"ResourceType":%q,"ResourcePatternType":%q,"ResourceName":%q,`+
			`"Principal":"User:ANONYMOUS","Host":%q,"Operation":%q,"PermissionType":%q}`,
			resource, pattern, name, host, op, permission))
	}
	grant(allowedHost, "cluster", "literal", "kafka-cluster", "all", "allow")
	for _, resource := range []string{"topic", "group", "transactional_id"} {
		grant(allowedHost, resource, "literal", "*", "all", "allow")
		grant(partlyHost+"/32", resource, "prefixed", "ok", "all", "allow")
		grant(partlyHost, resource, "prefixed", "see", "describe", "allow")
		grant(partlyHost, resource, "prefixed", "no-", "all", "allow")
		grant(deniedHost+"/31", resource, "prefixed", "n", "all", "deny")
	}
	grant(partlyHost, "topic", "literal", "make-t", "create", "allow")
	p.until(allowedHost, accessRequest{kmsg.CreateACLs, `{"Creations":[` + strings.Join(acls, ",") + `]}`},
		`"ErrorCode":0`)
	p.until(deniedHost, accessRequest{kmsg.Metadata, `{"Topics":[{"Topic":"ok-t"}]}`}, `"ErrorCode":29`)

	const three = `{"Topic":"ok-t",@},{"Topic":"see-t",@},{"Topic":"no-t",@}`
	topics := func(fields string) string { return `"Topics":[` + strings.ReplaceAll(three, "@", fields) + `]` }
	const allFine = `^(?:[^E]|E[^r]|ErrorMessage|ErrorCode":0)*$`
	admin := func(key kmsg.Key, body, pattern string) []string {
		p.t.Helper()
		return p.until(allowedHost, accessRequest{key, body}, pattern)
	}
	admin(kmsg.CreateTopics, `{`+topics(`"NumPartitions":2,"ReplicationFactor":1`)+`}`, allFine)
	admin(kmsg.ListOffsets, `{`+topics(`"Partitions":[{"CurrentLeaderEpoch":-1,"Timestamp":-1},`+
		`{"Partition":1,"CurrentLeaderEpoch":-1,"Timestamp":-1}]`)+`}`, allFine)
	admin(kmsg.FindCoordinator, `{"CoordinatorKeys":["g"]}`, allFine)
	admin(kmsg.FindCoordinator, `{"CoordinatorType":1,"CoordinatorKeys":["x"]}`, allFine)
	admin(kmsg.FindCoordinator, `{"CoordinatorType":2,"CoordinatorKeys":["g:AAAAAAAAAAAAAAAAAAAAAQ:0"]}`, allFine)
	for _, prefix := range []string{"ok", "see", "no"} {
		offsets := strings.NewReplacer(`"Topic":"ok-t"`, `"TopicID":$id(ok-t)`, `"Topic":"see-t"`, `"TopicID":$id(see-t)`,
			`"Topic":"no-t"`, `"TopicID":$id(no-t)`).
			Replace(topics(`"Partitions":[{"Offset":5,"LeaderEpoch":-1,"Metadata":""}]`))
		admin(kmsg.OffsetCommit, `{"Group":"`+prefix+`-g",`+offsets+`}`, allFine)
		txn := `"TransactionalID":"` + prefix + `-open",`
		id := admin(kmsg.InitProducerID, `{`+txn+`"TransactionTimeoutMillis":600000}`,
			`"ErrorCode":0,"ProducerID":(\d+),"ProducerEpoch":0`)[1]
		admin(kmsg.AddPartitionsToTxn, `{`+txn+`"ProducerID":`+id+`,`+topics(`"Partitions":[1]`)+`}`, allFine)
	}
}

// oneRecordBatch returns a batch in base64.
func oneRecordBatch(transactional bool) string {
	r := kmsg.Record{Length: 7, Value: []byte("v")}
	b := kmsg.RecordBatch{Magic: 2, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: 1,
		FirstTimestamp: time.Now().UnixMilli(), Records: r.AppendTo(nil)}
	b.MaxTimestamp = b.FirstTimestamp
	if transactional {
		b.Attributes = 1 << 4
		b.ProducerID = 1
		b.ProducerEpoch = 0
		b.FirstSequence = 0
	}
	raw := b.AppendTo(nil)
	binary.BigEndian.PutUint32(raw[8:], uint32(len(raw)-12))
	binary.BigEndian.PutUint32(raw[17:], crc32.Checksum(raw[21:], crc32.MakeTable(crc32.Castagnoli)))
	return base64.StdEncoding.EncodeToString(raw)
}
