package loader

import (
	"io/fs"
	"log/slog"
	"strings"
	"testing"

	"chronik/protocol/config"
)

func TestListenersFromAdvertisedVariable(t *testing.T) {
	const two = "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://kafka:29092,HOST://localhost:9092 " +
		"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT "
	const one = "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://kafka:29092 "
	const kraft = "KAFKA_NODE_ID=1 KAFKA_PROCESS_ROLES=broker,controller KAFKA_CONTROLLER_QUORUM_VOTERS=1@kafka:9093"
	for _, c := range []struct{ flags, env, file, want string }{
		{"", two, "", "PLAINTEXT://0.0.0.0:29092,HOST://0.0.0.0:9092"},
		{"", one + kraft, "", "PLAINTEXT://0.0.0.0:29092"},
		{"kafka-port=1 bind-addr=127.0.0.1", one, "", "PLAINTEXT://127.0.0.1:1"},
		{"", one + "KAFKA_LISTENERS=PLAINTEXT://:2", "", "PLAINTEXT://0.0.0.0:2"},
		{"", one, "listeners=PLAINTEXT://:3", "PLAINTEXT://0.0.0.0:3"},
		{"", one, "port=4", "PLAINTEXT://0.0.0.0:4"},
		{"", one, "kafka-port=5", "PLAINTEXT://0.0.0.0:5"},
		{"", "", "advertised.listeners=PLAINTEXT://kafka:29092", "PLAINTEXT://0.0.0.0:9092"},
		{"", "KAFKA_CFG_ADVERTISED_LISTENERS=PLAINTEXT://kafka:29092", "", "PLAINTEXT://0.0.0.0:9092"},
	} {
		s, _ := mustLoad(t, given(config.Standalone, c.flags, c.env, c.file))
		if got := s.Kafka[keyListeners]; got != c.want || s.AdvertisedHost != "kafka" || s.AdvertisedPort != 29092 {
			t.Errorf("%+v: listeners %s, %s", c, got, addresses(s))
		}
	}
}

func TestSecretVariables(t *testing.T) {
	const secrets = "KAFKA_SSL_KEYSTORE_FILENAME=node.jks KAFKA_SSL_KEYSTORE_CREDENTIALS=creds "
	const tls = "KAFKA_ADVERTISED_LISTENERS=SSL://kafka:9093 "
	withFile := func(env string) Given {
		g := given(config.Standalone, "", env, "")
		g.ReadFile = func(name string) ([]byte, error) {
			if name != "/etc/kafka/secrets/creds" {
				return nil, fs.ErrNotExist
			}
			return []byte("changeit\n"), nil
		}
		return g
	}
	for env, want := range map[string]string{
		tls + secrets: "/etc/kafka/secrets/node.jks changeit",
		tls + secrets + "KAFKA_SSL_KEYSTORE_LOCATION=a KAFKA_CFG_SSL_KEYSTORE_PASSWORD=b": "a b",
		secrets + "KAFKA_SSL_KEY_CREDENTIALS=missing":                                     " ",
	} {
		s, _ := mustLoad(t, withFile(env))
		if got := s.Kafka["ssl.keystore.location"] + " " + s.Kafka["ssl.keystore.password"]; got != want {
			t.Errorf("%s: got %q, want %q", env, got, want)
		}
	}
	_, err := Load(withFile(tls + secrets + "KAFKA_SSL_KEY_CREDENTIALS=hunter2"))
	if err == nil || !strings.Contains(err.Error(), "KAFKA_SSL_KEY_CRED") || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("missing password file: %v", err)
	}
}

func TestImageUsers(t *testing.T) {
	const users = "KAFKA_OPTS=-Djava.security.auth.login.config=jaas.conf KAFKA_CLIENT_USERS=app "
	s, _ := mustLoad(t, given(config.Standalone, "", users+"KAFKA_LISTENERS=SASL_PLAINTEXT://:9092", ""))
	wantWords(t, "warnings", noticesAt(s, slog.LevelWarn), "KAFKA_OPTS|KAFKA_CLIENT_USERS|--initial-users-file")
	s, _ = mustLoad(t, given(config.Standalone, "", users, ""))
	if noticesAt(s, slog.LevelWarn) != "" {
		t.Errorf("without SASL: %s", noticesAt(s, slog.LevelWarn))
	}
}

func TestZooKeeperAuthorizers(t *testing.T) {
	for _, class := range []string{"kafka.security.authorizer.AclAuthorizer", "kafka.security.auth.SimpleAclAuthorizer"} {
		if _, b := mustLoad(t, given(config.Standalone, "", "", "authorizer.class.name="+class)); !b.Access.Authorize {
			t.Errorf("%s does not turn ACLs on", class)
		}
	}
	if _, err := Load(given(config.Standalone, "", "", "authorizer.class.name=com.example.AclAuthorizer")); err == nil {
		t.Error("a custom authorizer was accepted")
	}
}

func TestConfluentLocal(t *testing.T) {
	const (
		advertised = "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://kafka:29092,PLAINTEXT_HOST://localhost:19092 "
		listeners  = "KAFKA_LISTENERS=PLAINTEXT://:29092,CONTROLLER://:29093,PLAINTEXT_HOST://:9092 "
		kraft      = listeners + "KAFKA_NODE_ID=1 KAFKA_PROCESS_ROLES=broker,controller KAFKA_CONTROLLER_QUORUM_VOTERS=1@kafka:29093 "
	)
	for _, env := range []string{advertised, listeners, kraft + advertised, kraft + "KAFKA_SECURITY_INTER_BROKER_PROTOCOL=PLAINTEXT",
		kraft + "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT"} {
		s, _ := mustLoad(t, inImage(env, "", ""))
		if got := s.Kafka[keyListeners]; got != "PLAINTEXT://0.0.0.0:29092,PLAINTEXT_HOST://0.0.0.0:9092" {
			t.Errorf("%s: listeners %s", env, got)
		}
	}
	for _, env := range []string{"CHRONIK_IN_IMAGE=", "KAFKA_SASL_ENABLED_MECHANISMS=PLAIN", "KAFKA_SSL_KEYSTORE_LOCATION=/key",
		"KAFKA_CLIENT_PASSWORDS=p", "KAFKA_OPTS=-Djava.security.auth.login.config=jaas", "KAFKA_SUPER_USERS=User:a",
		"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:PLAINTEXT", "CHRONIK_CONFIG=/file"} {
		_, err := Load(inImage(advertised+env, "", "/file=ssl.client.auth=required"))
		if err == nil || !strings.Contains(err.Error(), "PLAINTEXT_HOST") {
			t.Errorf("%s: %v", env, err)
		}
	}
}

func TestClientSettingsOfListeners(t *testing.T) {
	for _, name := range []string{"EXTERNAL_SASL_MECHANISM", "SASL_HOST_SASL_USERNAME", "EXTERNAL_PLAIN_SASL_PASSWORD"} {
		s, _ := mustLoad(t, given(config.Standalone, "", "KAFKA_LISTENER_NAME_"+name+"=PLAIN", ""))
		wantWords(t, name, noticesAt(s, slog.LevelWarn), "ignoring client setting")
	}
	if _, err := Load(given(config.Standalone, "", "KAFKA_LISTENER_NAME_EXTERNAL_SASL_ENABLED_MECHANISM=PLAIN", "")); err == nil {
		t.Error("a misspelled security setting was accepted")
	}
}

func TestConfluentLocalFollowsPortAndMounts(t *testing.T) {
	const env = "KAFKA_LISTENERS=PLAINTEXT_HOST://:19092"
	if s, _ := mustLoad(t, inImage(env, "", "")); s.AdvertisedHost != "localhost" || s.AdvertisedPort != 19092 {
		t.Error(addresses(s))
	}
	for _, file := range []string{"/bitnami/kafka/config/kafka_jaas.conf", "/bitnami/kafka/config/certs=!",
		"/opt/bitnami/kafka/config/certs/kafka.keystore.jks", "/bitnami/kafka/config/certs/kafka.keystore.pem"} {
		if _, err := Load(inImage(env, "", file)); err == nil || !strings.Contains(err.Error(), "PLAINTEXT_HOST") {
			t.Errorf("%s: %v", file, err)
		}
	}
}

func TestIgnoredZooKeeperIsAnIgnoredOption(t *testing.T) {
	for _, id := range []string{"0", "1"} {
		s, _ := mustLoad(t, inImage("KAFKA_ZOOKEEPER_CONNECT=zk:2181 KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1 KAFKA_BROKER_ID="+id, "", ""))
		wantWords(t, id, noticesAt(s, slog.LevelWarn), "ignoring ZooKeeper")
		for _, n := range s.Notices {
			if n.SetupIgnored {
				t.Errorf("broker %s: doctor's exit code would ignore %q", id, n.Message)
			}
		}
	}
}
