//go:build e2e

package clients

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/pki"
	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

var schemaFormats = []string{"AVRO", "PROTOBUF", "JSON"}

func TestScriptSerializers(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	testSerializers(t, scriptSerializers(t))
}

func TestAllSerializers(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	testSerializers(t, slices.Concat(scriptSerializers(t), goSerializers(t)))
}

func testSerializers(t *testing.T, all []*serializer) {
	t.Run("failover", func(t *testing.T) { testRegistryFailover(t, all) })
	t.Run("login", func(t *testing.T) { testRegistryLogin(t, all) })
}

// testRegistryFailover kills the registry's leader while the libraries register schemas, and its successor while they
// read each other's records. Only the libraries retry.
func testRegistryFailover(t *testing.T, all []*serializer) {
	c := e2e.StartRegistryCluster(t)
	x := exchange{t: t, serializers: all, login: loginAt(c.Nodes...)}
	written := x.write(0, func() {})

	leader, others := c.RegistryLeader(t)
	x.login = loginAt(others[0], leader, others[1]) // the node must repeat what it has forwarded
	written = append(written, x.write(1, leader.Kill)...)
	leader.Restart(t)
	stored := throughTopics(t, c, written)

	leader, others = c.RegistryLeader(t)
	x.login = loginAt(leader, others[0], others[1]) // the libraries must go to the next node
	x.read(stored, leader.Kill)
}

func loginAt(nodes ...*e2e.Node) (l registryLogin) {
	for _, n := range nodes {
		l.URLs = append(l.URLs, "http://"+n.RegistryAddr())
	}
	return l
}

// testRegistryLogin uses TLS, passwords, and no more ACLs than producers and consumers have.
func testRegistryLogin(t *testing.T, all []*serializer) {
	ca := pki.NewCA(t)
	n := e2e.StartStandalone(t, "--schema-registry-port", fmt.Sprint(e2e.FreePorts(t, 1)[0]), "--metrics-tls",
		"--initial-users-file", e2e.ConfigFile(t, "admin=secret", "write=secret", "read=secret"), "--config", e2e.ConfigFile(t,
			"listeners=SASL_PLAINTEXT://localhost:1", "sasl.enabled.mechanisms=SCRAM-SHA-512",
			"ssl.keystore.location="+pki.File(t, ca.Issue("node").PEM()), "super.users=User:admin",
			"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"))
	for _, user := range []string{"write", "read"} {
		e2e.CommandLine{T: t, Addrs: []string{n.Addr}}.Run("acl add --topic shop- --prefixed --sasl-user admin",
			"--sasl-password-file", e2e.ConfigFile(t, "secret"), "--principal", "User:"+user, "--operation", user)
	}
	x := exchange{t: t, serializers: all, login: registryLogin{URLs: []string{"https://" + n.RegistryAddr()},
		CA: pki.File(t, ca.CertificatePEM()), User: "write", Password: "secret"}}
	written := x.write(0, func() {})
	x.login.User = "read"
	x.read(written, func() {})

	for _, refusal := range []struct{ password, want string }{{"secret", "needs WRITE"}, {"wrong", "invalid credentials"}} {
		x.login.Password = refusal.password
		for _, s := range all {
			got := s.call(serdeRequest{registryLogin: x.login, orderSchema: written[0].orderSchema})
			if !strings.Contains(got.Error, refusal.want) {
				t.Errorf("%s registers as a consumer with the password %q: %q", s.name, refusal.password, got.Error)
			}
		}
	}
}

// exchange has libraries write and read at the same time.
type exchange struct {
	t           *testing.T
	serializers []*serializer
	login       registryLogin
}

// run returns each library's answers. The first to have two of them calls disturb, while the others are at work.
func (x exchange) run(requests []serdeRequest, disturb func()) [][]serdeRecord {
	answers := make([][]serdeRecord, len(x.serializers))
	disturb = sync.OnceFunc(disturb)
	var libraries sync.WaitGroup
	for i, s := range x.serializers {
		libraries.Go(func() {
			for at, r := range requests {
				if at == 2 {
					disturb()
				}
				r.registryLogin = x.login
				answer := s.call(r)
				if answer.Error != "" {
					x.t.Errorf("%s, %s, payload %q: %s", s.name, r.Topic, r.Payload, answer.Error)
				}
				answers[i] = append(answers[i], answer)
			}
		})
	}
	libraries.Wait()
	if x.t.Failed() {
		x.t.FailNow()
	}
	return answers
}

// write returns a record of each library, format and framing. All libraries must get the same id for a schema.
func (x exchange) write(round int, disturb func()) (written []serdeRequest) {
	var requests []serdeRequest
	for _, format := range schemaFormats {
		for _, header := range []bool{false, true} {
			r := serdeRequest{orderSchema: newOrderSchema(x.t, format, round), UseHeader: header}
			r.Value = &order{Note: "für " + r.Topic, Amount: -1 - len(requests), Placed: "2026-01-02T03:04:05Z",
				Tags: map[string]string{"header": fmt.Sprint(header)}, Customer: map[string]string{"name": "山田"}}
			requests = append(requests, r)
		}
	}
	all := x.run(requests, disturb)
	for i, answers := range all {
		for at, r := range requests {
			r.Payload, r.Header = answers[at].Payload, answers[at].Header
			if got, want := r.schemaID(), all[0][at].schemaID(); got != want || r.UseHeader != (r.Header != nil) {
				x.t.Errorf("%s: %s writes the id %x, and %s %x", r.Topic, x.serializers[i].name, got, x.serializers[0].name, want)
			}
			written = append(written, r)
		}
	}
	return written
}

func (r serdeRecord) schemaID() string {
	if r.Header != nil {
		return string(r.Header)
	}
	return string(r.Payload[:5])
}

func (x exchange) read(written []serdeRequest, disturb func()) {
	requests := slices.Clone(written)
	for i := range requests {
		requests[i].Value = nil
		requests[i].Schema = ""
		requests[i].RefSchema = ""
	}
	for i, answers := range x.run(requests, disturb) {
		for at, want := range written {
			if got := answers[at].Value; !reflect.DeepEqual(got, want.Value) {
				x.t.Errorf("%s reads %q as %+v, want %+v", x.serializers[i].name, want.Payload, got, want.Value)
			}
		}
	}
}

// throughTopics produces records, and returns them as they are consumed.
func throughTopics(t *testing.T, c *e2e.Cluster, written []serdeRequest) (stored []serdeRequest) {
	cli := e2e.CommandLine{T: t, Addrs: c.Addrs()}
	cl := cli.Client(kgo.MetadataMinAge(50 * time.Millisecond))
	var records []*kgo.Record
	for i, w := range written {
		if !slices.Contains(cl.GetConsumeTopics(), w.Topic) {
			_, err := kadm.NewClient(cl).CreateTopic(e2e.Within(t), 1, 3, nil, w.Topic)
			cli.Must(err)
			cl.AddConsumeTopics(w.Topic)
		}
		r := &kgo.Record{Topic: w.Topic, Key: []byte{byte(i)}, Value: w.Payload}
		if w.Header != nil {
			r.Headers = []kgo.RecordHeader{{Key: "__value_schema_id", Value: w.Header}}
		}
		records = append(records, r)
	}
	cli.Must(cl.ProduceSync(e2e.Within(t), records...).FirstErr())
	for len(stored) < len(written) {
		fetches := cl.PollFetches(e2e.Within(t))
		cli.Must(fetches.Err())
		for r := range fetches.RecordsAll() {
			s := written[r.Key[0]]
			s.Payload, s.Header = r.Value, nil
			for _, h := range r.Headers {
				s.Header = h.Value
			}
			stored = append(stored, s)
		}
	}
	return stored
}

// TestOutsideRegistryTopic uses _schemas as Confluent's registry and Karapace do, while ours is in use.
func TestOutsideRegistryTopic(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	e2e.Needs(t, "curl")
	n := e2e.StartStandalone(t)
	cli := e2e.CommandLine{T: t, Addrs: []string{n.Addr}}
	e2e.MustRun(t, "", "curl", "-fsS", "-H", "Content-Type: application/json", "-d", `{"schema":"\"int\""}`,
		n.MetricsAddr()+"/registry/subjects/ours/versions")
	cli.Run("topic create _schemas --partitions 1 --config cleanup.policy=compact")
	cl := cli.Client(kgo.DefaultProduceTopic("_schemas"), kgo.ConsumeTopics("_schemas"))
	for offset, want := range []*kgo.Record{
		{Key: []byte(`{"keytype":"NOOP","magic":0}`)},
		kgo.KeyStringRecord(`{"keytype":"SCHEMA","subject":"theirs","version":1,"magic":1}`,
			`{"subject":"theirs","version":1,"id":1,"schema":"\"string\"","deleted":false}`),
	} {
		cli.Must(cl.ProduceSync(e2e.Within(t), want).FirstErr())
		got := cl.PollFetches(e2e.Within(t)).Records()
		if len(got) != 1 || got[0].Offset != int64(offset) || !slices.Equal(got[0].Key, want.Key) || !slices.Equal(got[0].Value, want.Value) {
			t.Fatalf("offset %d: %v", offset, got)
		}
	}
	if got, err := n.Get("/registry/subjects"); got != `["ours"]` {
		t.Errorf("our subjects: %s, %v", got, err)
	}
}
