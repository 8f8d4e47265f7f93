package inprocess

import (
	"crypto/tls"
	"os"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/pki"
	"chronik/cmd/chronik-server/credentials"
	"chronik/protocol/sasl"
)

func (s *secured) alterNode(key, value string) error {
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}}}}}
	resp := askSeed[*kmsg.IncrementalAlterConfigsResponse](s.t, clientOf(s.t, s.Addrs()[0]), req)
	return kerr.ErrorForCode(resp.Resources[0].ErrorCode)
}

func TestRequestToReloadKeyStore(t *testing.T) {
	const key = "listener.name.sasl_ssl.ssl.keystore.location"
	ca := pki.NewCA(t)
	file, renewed := pki.File(t, ca.Issue("old").PEM()), ca.Issue("new")
	s := startSecured(t, 1, map[string]string{"ssl.keystore.location": file})
	if s.alterNode(key, pki.File(t, renewed.PEM())) == nil {
		t.Error("a client can name another file")
	}
	for i, content := range [][]byte{renewed.PEM(), []byte("corrupt")} {
		if err := os.WriteFile(file, content, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := s.alterNode(key, file); (err == nil) != (i == 0) {
			t.Errorf("reload %d: %v", i, err)
		}
		conn := mustDial(t, s.saslS, credentials.Credentials{TLS: ca.Config(nil)}).Conn.(*tls.Conn)
		if !conn.ConnectionState().PeerCertificates[0].Equal(renewed.Certificate) {
			t.Errorf("reload %d: the new certificate is not served", i)
		}
	}
}

func TestConnectionLimitOfOneListener(t *testing.T) {
	const key = "listener.name.sasl_plaintext.max.connections"
	s := startSecured(t, 1, map[string]string{key: "1"})
	login := credentials.Credentials{Mechanism: sasl.Plain, User: "a", Password: "hush-a"}
	admitted := func() bool {
		_, err := dialWire(t, s.saslPlain, login)
		return err == nil
	}
	first := mustDial(t, s.saslPlain, login)
	if admitted() {
		t.Fatal("a second connection is admitted")
	}
	_ = first.Close()
	waitUntil(t, "the place is free again", admitted)
	if err := s.alterNode(key, "2"); err != nil {
		t.Fatal(err)
	}
	waitUntil(t, "the limit is raised", admitted)
}
