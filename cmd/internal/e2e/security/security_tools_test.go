//go:build e2e

package security

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/pki"
	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/config"
)

// TestJavaToolsOverSASLSSL: Kafka's tools manage a user, its ACLs and its delegation token on a node that enforces
// ACLs and has no listener but SASL_SSL.
func TestJavaToolsOverSASLSSL(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	ca := pki.NewCA(t)
	caFile := pki.File(t, ca.CertificatePEM())
	n := e2e.StartStandalone(t, "--initial-users-file", e2e.ConfigFile(t, "admin=admin-secret"), "--config", e2e.ConfigFile(t,
		"listeners=SASL_SSL://localhost:1", "ssl.keystore.location="+pki.File(t, ca.Issue("node").PEM()),
		"sasl.enabled.mechanisms=SCRAM-SHA-512", "authorizer.class.name="+config.StandardAuthorizer,
		"super.users=User:admin", "delegation.token.secret.key=token-secret"))
	login := func(user, password string, token bool) string {
		return e2e.ConfigFile(t, "security.protocol=SASL_SSL", "sasl.mechanism=SCRAM-SHA-512", "ssl.truststore.type=PEM",
			"ssl.truststore.location="+caFile, fmt.Sprintf("sasl.jaas.config=org.apache.kafka.common.security.scram."+
				`ScramLoginModule required username=%q password=%q tokenauth="%t";`, user, password, token))
	}
	// expect runs a tool's command line, which must succeed or fail, and print the wanted text.
	expect := func(succeeds bool, as, line, want string) string {
		t.Helper()
		args := append(strings.Fields(line), "--bootstrap-server", n.Addr, "--command-config", as)
		out, err := e2e.Java(t, 2*time.Minute, "", args[0], args[1:]...)
		if (err == nil) != succeeds || !strings.Contains(out, want) {
			t.Fatalf("%s: want success %t and %q, got %v\n%s", line, succeeds, want, err, out)
		}
		return out
	}
	admin, ann := login("admin", "admin-secret", false), login("ann", "ann-secret", false)
	const (
		rule   = " --allow-principal User:ann --operation Create --topic ann- --resource-pattern-type prefixed"
		create = "kafka-topics --create --topic ann-"
	)

	expect(true, admin, "kafka-configs --alter --user ann --add-config SCRAM-SHA-512=[password=ann-secret]",
		"Completed")
	expect(true, admin, "kafka-configs --describe --user ann", "SCRAM-SHA-512=iterations=4096")
	expect(false, ann, "kafka-acls --add"+rule, "ClusterAuthorizationException")
	expect(true, admin, "kafka-acls --add"+rule, "Adding ACLs")
	expect(true, admin, "kafka-acls --list", "principal=User:ann, host=*, operation=CREATE, permissionType=ALLOW")

	out := expect(true, ann, "kafka-delegation-tokens --create --max-life-time-period -1", "User:ann")
	token := regexp.MustCompile(`(\S{22})\s+(\S{86}==)\s+User:ann`).FindStringSubmatch(out)
	if token == nil {
		t.Fatalf("no token in\n%s", out)
	}
	id, hmac, holder := token[1], token[2], login(token[1], token[2], true)
	expect(true, ann, "kafka-delegation-tokens --renew --renew-time-period -1 --hmac "+hmac, "New expiry date")
	expect(true, admin, "kafka-delegation-tokens --describe --owner-principal User:ann", id)

	// The token has its owner's rights, for as long as both last.
	expect(true, holder, create+"1", "Created topic")
	expect(true, admin, "kafka-acls --remove --force"+rule, "")
	expect(false, holder, create+"2", "TopicAuthorizationException")
	expect(true, ann, "kafka-delegation-tokens --expire --expiry-time-period -1 --hmac "+hmac, "Completed expire")
	expect(false, holder, create+"2", "SaslAuthenticationException")
}
