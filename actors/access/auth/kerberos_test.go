package auth

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oiweiwei/gokrb5.fork/v9/client"
	krbconfig "github.com/oiweiwei/gokrb5.fork/v9/config"
	"github.com/oiweiwei/gokrb5.fork/v9/gssapi"
	"github.com/oiweiwei/gokrb5.fork/v9/iana/etypeID"
	"github.com/oiweiwei/gokrb5.fork/v9/keytab"
	"github.com/oiweiwei/gokrb5.fork/v9/messages"
	"github.com/oiweiwei/gokrb5.fork/v9/spnego"
	"github.com/oiweiwei/gokrb5.fork/v9/types"

	"chronik/protocol/config"
)

const (
	aes              = etypeID.AES128_CTS_HMAC_SHA1_96
	kerberosSettings = "sasl.enabled.mechanisms=GSSAPI|sasl.jaas.config=Krb5LoginModule required keyTab=k principal="
)

func keytabOf(password string) *keytab.Keytab {
	keys := keytab.New()
	for _, name := range []string{"kafka/node", "http/node"} {
		must(0, keys.AddEntry(name, "OWN", password, time.Now(), 1, aes))
	}
	return keys
}

// firstToken returns the first message of ann, whose ticket says that she is of realm, and the session key. She always
// claims to be of the realm OWN.
func firstToken(keys *keytab.Keytab, service, realm string, expiry time.Duration) ([]byte, types.EncryptionKey) {
	now := time.Now().UTC()
	ticket, key, err := messages.NewTicket(types.NewPrincipalName(1, "ann"), realm, types.NewPrincipalName(1, service),
		"OWN", types.NewKrbFlags(), keys, aes, 1, now, now, now.Add(expiry), now.Add(expiry))
	must(0, err)
	ann := client.NewWithPassword("ann", "OWN", "", krbconfig.New())
	token := must(spnego.NewKRB5TokenAPREQ(ann, ticket, key, nil, nil))
	return must(token.Marshal()), key
}

func kerberosMechanism(t testing.TB, keys *keytab.Keytab) *mechanism {
	s, _, err := open(config.SASLPlaintext, kerberosSettings+`"kafka/node";`, files{"k": must(keys.Marshal())})
	if err != nil {
		t.Fatal(err)
	}
	return s.Listeners[0].mechanisms[0]
}

func TestKerberosLogin(t *testing.T) {
	keys := keytabOf("secret")
	m := kerberosMechanism(t, keys)
	var used []byte
	for choice, want := range map[string]bool{"\x01\x00\x00\x00": true, "\x01\x00\x00\x00ann@OWN": true,
		"\x01\x00\x00\x00admin": true, "\x04\x00\x00\x00": false, "\x01": false, "\x01\x00\x00\x00ann": false} {
		step := m.begin("127.0.0.1:1")
		first, key := firstToken(keys, "kafka/node", "OWN", time.Hour)
		if o := step(first); o.Err != nil || o.Done {
			t.Fatalf("%+v", o)
		}
		used = first
		if strings.HasSuffix(choice, "ann") {
			key.KeyValue = make([]byte, len(key.KeyValue)) // somebody who has only recorded the first message
		}
		last := must(gssapi.NewInitiatorWrapToken([]byte(choice), key))
		if o := step(must(last.Marshal())); o.Done != want || o.User != "ann" {
			t.Errorf("%q: %+v", choice, o)
		}
	}
	first := func(message []byte, _ types.EncryptionKey) []byte { return message }
	for _, c := range []struct {
		want    string
		message []byte
	}{
		{"replay", used},
		{`matches "ann@own"`, first(firstToken(keys, "kafka/node", "own", time.Hour))},
		{"expired", first(firstToken(keys, "kafka/node", "OWN", -time.Hour))},
		{"invalid ticket", first(firstToken(keys, "http/node", "OWN", time.Hour))},
		{"invalid ticket", first(firstToken(keytabOf("other"), "kafka/node", "OWN", time.Hour))},
		{"CRealm in Authenticator", first(firstToken(keys, "kafka/node", "OTHER", time.Hour))},
	} {
		if o := m.begin("127.0.0.1:1")(c.message); o.Err == nil || !strings.Contains(o.Err.Error(), c.want) {
			t.Errorf("want %q, got %+v", c.want, o)
		}
	}
}

// TestKeyVersions: the ticket has version 1, and the keytab has the right key and a wrong one.
func TestKeyVersions(t *testing.T) {
	for versions, want := range map[[2]uint8]bool{{1, 2}: true, {5, 4}: true, {4, 5}: false, {2, 1}: false} {
		keys := keytab.New()
		must(0, keys.AddEntry("http/node", "OWN", "secret", time.Now(), 9, aes))
		for i, password := range []string{"secret", "wrong"} {
			must(0, keys.AddEntry("kafka/node", "OWN", password, time.Now(), versions[i], aes))
		}
		first, _ := firstToken(keytabOf("secret"), "kafka/node", "OWN", time.Hour)
		if o := kerberosMechanism(t, keys).begin("127.0.0.1:1")(first); (o.Err == nil) != want {
			t.Errorf("%v: %v", versions, o.Err)
		}
	}
}

func TestKeytabErrors(t *testing.T) {
	whole := must(keytabOf("secret").Marshal())
	for want, content := range map[string][]byte{
		"no AES key of principal kafka/other": whole, "is not a keytab": whole[:30],
	} {
		_, _, err := open(config.SASLPlaintext, kerberosSettings+`"kafka/other";`, files{"k": content})
		if err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// FuzzKerberos: no messages log in, or end the worker, without the session key.
func FuzzKerberos(f *testing.F) {
	keys := keytabOf("secret")
	m := kerberosMechanism(f, keys)
	first, _ := firstToken(keys, "kafka/node", "OWN", time.Hour)
	f.Add(first, append([]byte{5, 4, 0, 0xff, 0, 12, 0, 3}, make([]byte, 24)...))
	f.Fuzz(func(t *testing.T, first, second []byte) {
		step := m.begin("127.0.0.1:1")
		for _, message := range [][]byte{first, second} {
			o := (&Job{ended: &atomic.Bool{}, run: func() Outcome { return step(message) }}).outcome()
			if o.Done {
				t.Fatal("logged in")
			}
			if o.Err != nil {
				return
			}
		}
	})
}
