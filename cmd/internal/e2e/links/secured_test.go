//go:build e2e

package links

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"chronik/actors/actortest/pki"
	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/config"
)

const (
	payments     = "payments"
	linkPassword = "password-of-the-link"
)

// secured has a Kafka that User:link and User:app reach with TLS and SASL. Plaintext clients are super users.
type secured struct {
	*clusters
	ca   *pki.Identity
	addr string
}

func TestFromSecuredKafka(t *testing.T) {
	suite.Require(t, suite.Extended)
	for _, version := range []string{"", e2e.Kafka2} {
		t.Run(cmp.Or(version, "current"), func(t *testing.T) {
			s := startSecured(t, version)
			s.createWithLeastRights()
			s.fenceForgottenProducer()
			s.link("status payments -o json")
			shown := s.status() + s.target.Try("", "cluster doctor").Stdout + strings.Join(s.chronik.Nodes[0].Lines(), "\n")
			if strings.Contains(shown, linkPassword) {
				t.Error("the status, the doctor or the log shows the link's password")
			}
		})
	}
}

func startSecured(t *testing.T, version string) secured {
	ca, port := pki.NewCA(t), e2e.FreePorts(t, 1)[0]
	broker, authorizer := ca.Issue("kafka"), config.StandardAuthorizer
	if version != "" {
		authorizer = "kafka.security.authorizer.AclAuthorizer"
	}
	inline := func(pem []byte) string { return strings.ReplaceAll(string(pem), "\n", `\n`) }
	kafka := e2e.KafkaSource{Version: version, SecurePort: port, Properties: []string{
		"authorizer.class.name=" + authorizer, "super.users=User:ANONYMOUS", "ssl.keystore.type=PEM",
		"ssl.keystore.key=" + inline(broker.KeyPEM()), "ssl.keystore.certificate.chain=" + inline(broker.CertificatePEM()),
		"sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512", "listener.name.sasl_ssl.scram-sha-512.connections.max.reauth.ms=5000",
		`listener.name.sasl_ssl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_app="pw";`,
		"listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
	}}.Start(t)
	node := e2e.StartStandalone(t, "--config",
		chronikConfig(t, "authorizer.class.name="+config.StandardAuthorizer, "super.users=User:ANONYMOUS"))
	s := secured{newClusters(t, kafka, &e2e.Cluster{Nodes: []*e2e.Node{node}}), ca, fmt.Sprint("localhost:", port)}
	s.await("the link's user", func() error {
		users, err := s.source.admin.AlterUserSCRAMs(e2e.Within(t), nil,
			[]kadm.UpsertSCRAM{{User: "link", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: linkPassword}})
		return cmp.Or(err, users.Error())
	})
	e2e.CreateTopic(t, s.source.Addrs, payments, 2, 1, nil)
	s.allow("app", kadm.NewACLs().Topics(payments), kadm.OpRead, kadm.OpWrite)
	s.source.write(s.source.producer(payments), 0, "a", "b")
	return s
}

// options returns the options of a link that trusts a CA.
func (s secured) options(ca *pki.Identity, password string) []string {
	return []string{"--source", s.addr, "--source-config", e2e.ConfigFile(s, "security.protocol=SASL_SSL",
		"ssl.truststore.type=PEM", "ssl.truststore.location="+pki.File(s, ca.CertificatePEM()), "sasl.mechanism=SCRAM-SHA-512",
		`sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="link" password="`+password+`";`)}
}

func (s secured) allow(user string, resources *kadm.ACLBuilder, operations ...kadm.ACLOperation) {
	s.Helper()
	acls := resources.Allow("User:" + user).AllowHosts("*").Operations(operations...).ResourcePatternType(kadm.ACLPatternLiteral)
	created, err := s.source.admin.CreateACLs(e2e.Within(s.T), acls)
	s.source.Must(err)
	s.await("the new ACLs", func() error {
		if got := s.source.acls(acls); len(got) != len(created) {
			return fmt.Errorf("%v of %+v", got, created)
		}
		return nil
	})
}

func (s side) acls(filter *kadm.ACLBuilder) (all []string) {
	s.Helper()
	results, err := s.admin.DescribeACLs(e2e.Within(s.T), filter)
	s.Must(err)
	for _, r := range results {
		s.Must(r.Err)
		for _, a := range r.Described {
			all = append(all, fmt.Sprintf("%v %s %v", a.Permission, a.Principal, a.Operation))
		}
	}
	slices.Sort(all)
	return all
}

// refused runs a link command that must fail, and name the cause.
func (s secured) refused(cause, line string, more ...string) {
	s.Helper()
	r := s.tryLink(line, more...)
	if r.Code != 1 || !strings.Contains(r.Stdout+r.Stderr, cause) {
		s.Errorf("exit code %d, want 1 and %q", r.Code, cause)
	}
}

func (s secured) createWithLeastRights() {
	s.refused("security.protocol", "check", "--source", s.addr)
	s.refused("certificate", "check", s.options(pki.NewCA(s), linkPassword)...)
	s.refused("password", "check", s.options(s.ca, "wrong")...)
	s.allow("link", kadm.NewACLs().Clusters().Groups("*").Topics("*"), kadm.OpDescribe)
	s.refused("DescribeConfigs", "check", s.options(s.ca, linkPassword)...)
	s.allow("link", kadm.NewACLs().Topics("*"), kadm.OpDescribeConfigs)
	s.refused("Read", "check", s.options(s.ca, linkPassword)...)
	s.allow("link", kadm.NewACLs().Topics("*"), kadm.OpRead)
	s.link("check", s.options(s.ca, linkPassword)...)
	s.link("create payments", s.options(s.ca, linkPassword)...)
	s.awaitEqual(payments)
	s.link("verify payments")

	s.allow("link", kadm.NewACLs().Topics("*"), kadm.OpWrite)
	s.link("forward payments")
	s.target.write(s.target.producer(payments), 1, "forwarded")
	s.awaitEqual(payments)
}

// fenceForgottenProducer promotes while a producer still writes to Kafka. Only the fence lets that succeed.
func (s secured) fenceForgottenProducer() {
	app := s.source.producer(payments, kgo.SeedBrokers(s.addr), kgo.DialTLSConfig(s.ca.Config(nil)),
		kgo.SASL(plain.Auth{User: "app", Pass: "pw"}.AsMechanism()))
	s.source.write(app, 0, "first")
	stopped := make(chan error, 1)
	go func() {
		for range time.Tick(20 * time.Millisecond) {
			if err := app.ProduceSync(s.Context(), kgo.StringRecord("forgotten")).FirstErr(); err != nil {
				stopped <- err
				return
			}
		}
	}()
	s.refused("still writes", "promote payments --yes")
	s.refused("Alter", "promote payments --yes --fence-source")
	if len(stopped) > 0 {
		s.Fatalf("a failed promotion stopped the source's producer: %v", <-stopped)
	}

	s.allow("link", kadm.NewACLs().Clusters(), kadm.OpAlter)
	s.link("promote payments --yes --fence-source")
	select {
	case err := <-stopped:
		if !errors.Is(err, kerr.TopicAuthorizationFailed) {
			s.Errorf("the fenced producer got %v", err)
		}
	case <-time.After(deadline):
		s.Fatal("the source still takes writes")
	}
	s.awaitEqual(payments)
	s.target.write(s.target.producer(payments), 0, "promoted")

	onTopic := kadm.NewACLs().Topics(payments).ResourcePatternType(kadm.ACLPatternLiteral).
		Allow().AllowHosts().Deny().DenyHosts().Operations()
	want := []string{"ALLOW User:app READ", "ALLOW User:app WRITE"}
	if got := s.target.acls(onTopic); !slices.Equal(got, want) {
		s.Errorf("Chronik has the ACLs %q, want %q", got, want)
	}
	if got := s.source.acls(onTopic); !slices.Equal(got, append(want, "DENY User:* WRITE")) {
		s.Errorf("Kafka has the ACLs %q, want %q and the fence", got, want)
	}
}
