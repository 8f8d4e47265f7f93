//go:build e2e

package console

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/actors/actortest/pki"
	"chronik/actors/api/admincall"
	"chronik/protocol/config"
	"chronik/protocol/extension"
	"chronik/protocol/sasl"
)

func TestTrafficNamesOnlyVisibleTopics(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{Rack: "a", Kafka: map[string]string{
		"listeners": "SASL_SSL://:1", "sasl.enabled.mechanisms": "PLAIN",
		"ssl.keystore.location":                         pki.File(t, pki.NewCA(t).Issue("node").PEM()),
		"listener.name.sasl_ssl.plain.sasl.jaas.config": `PlainLoginModule required user_admin="admin-password" user_app="app-password";`,
		"authorizer.class.name":                         "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users":                                   "User:admin"}})
	r.logIn("admin")
	for _, topic := range []string{"listed", "secret"} {
		r.expect(200, "POST /topics", `{"name":"`+topic+`"}`)
		r.expect(200, "POST /topics/"+topic+"/records", `{"value":{"text":"v"}}`)
	}
	adm := kadm.NewClient(r.client(credential{user: "admin", secret: "admin-password", mechanism: sasl.Plain}))
	_, err := adm.CreateACLs(t.Context(), kadm.NewACLs().Allow("User:app").Topics("listed").Clusters().
		ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpDescribe))
	check(t, err)

	app := r.client(credential{user: "app", secret: "app-password", mechanism: sasl.Plain})
	reading, err := extension.Do(t.Context(), app.Broker(1), admincall.RackTraffic, extension.None{})
	check(t, err)
	var produced []string
	for _, topic := range reading.Topics {
		if topic.Unknown["produce"] > 0 {
			produced = append(produced, topic.Name)
		}
	}
	slices.Sort(produced)
	equal(t, "topics", fmt.Sprint(produced), "[(other) listed]")

	r.logIn("app")
	r.says(200, "GET /traffic?price=1", "", `"dollars_per_gb":1,"racks":["a"],"uncounted_nodes":[]`)
	r.expect(400, "GET /traffic?price=NaN", "")
}
