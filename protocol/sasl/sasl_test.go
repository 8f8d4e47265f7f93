package sasl

import (
	"encoding/base64"
	"errors"
	"maps"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func credentialOf(t testing.TB, h Hash, password string) Credential {
	t.Helper()
	salted, err := h.SaltPassword(password, []byte("salt"), MinIterations)
	if err != nil {
		t.Fatal(err)
	}
	return NewCredential(h, []byte("salt"), salted, MinIterations)
}

// TestScramWithAClient: an independent client logs in and accepts the server's signature, with the right password only.
func TestScramWithAClient(t *testing.T) {
	const user = "a,b=c"
	for _, h := range Hashes {
		for password, want := range map[string]error{"secret": nil, "Secret": ErrWrongPassword} {
			client := scram.Auth{User: user, Pass: password, Zid: user}.AsSha256Mechanism()
			if h == SHA512 {
				client = scram.Auth{User: user, Pass: password}.AsSha512Mechanism()
			}
			session, first, _ := client.Authenticate(t.Context(), "")
			server, err := BeginScram(first)
			if err != nil || server.User != user {
				t.Fatalf("%s: %v, %v", first, server, err)
			}
			c := credentialOf(t, h, "secret")
			_, final, err := session.Challenge(server.Challenge(c, make([]byte, 24)))
			if err != nil {
				t.Fatal(err)
			}
			signature, err := server.Finish(final)
			if !errors.Is(err, want) || c.Matches(password) != (want == nil) {
				t.Fatalf("%s with %q: %v, want %v", h, password, err, want)
			}
			if done, _, err := session.Challenge(signature); want == nil && (!done || err != nil) {
				t.Errorf("%s: the client refuses the signature: %v", h, err)
			}
		}
	}
}

// TestScramFinalMessage: each message has a correct proof, so only its nonce and channel binding decide.
func TestScramFinalMessage(t *testing.T) {
	c := credentialOf(t, SHA256, "secret")
	salted, _ := SHA256.SaltPassword("secret", c.Salt, MinIterations)
	for text, want := range map[string]error{
		"c=biws,r=ownNONCE": nil, "c=biws,r=ownownNONCE": nil, "c=biws,r=ownNONCE,x=y": nil,
		"c=biws,r=own": errNonce, "c=biws,r=xownNONCE": errNonce, "c=biws,r=ownNONCEx": errNonce,
		"c=biws,r=ownownownNONCE": errNonce, "c=eSws,r=ownNONCE": errNonce, "c=biws": ErrMalformed,
	} {
		s, _ := BeginScram([]byte("n,,n=alice,r=own"))
		challenge := s.Challenge(c, []byte("0123456789abcdef"))
		final := strings.ReplaceAll(text, "NONCE", s.nonce[len("own"):])
		proof := SHA256.mac(salted, "Client Key")
		for i, b := range SHA256.mac(c.StoredKey, "n=alice,r=own,"+string(challenge)+","+final) {
			proof[i] ^= b
		}
		if _, err := s.Finish([]byte(final + ",p=" + base64.StdEncoding.EncodeToString(proof))); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", text, err, want)
		}
	}
}

func TestFirstMessages(t *testing.T) {
	for message, want := range map[string]error{
		"y,,n=a,r=1,ext=1": nil, "n,a=b,n=a,r=1": ErrAuthorizationID, "n,,n=a,r=1,tokenauth=true": nil,
		"p=tls-unique,,n=a,r=1": ErrMalformed, "n,,m=x,n=a,r=1": ErrMalformed, "n,,n=a=b,r=1": ErrMalformed,
		"n,,n=,r=1": ErrMalformed, "n,,n=a,r=": ErrMalformed, "n,,n=a,r=" + strings.Repeat("x", 5000): ErrMalformed,
	} {
		if _, err := BeginScram([]byte(message)); !errors.Is(err, want) {
			t.Errorf("SCRAM %.40q: %v, want %v", message, err, want)
		}
	}
	for message, want := range map[string]error{
		"\x00a\x00p": nil, "a\x00a\x00p": nil, "b\x00a\x00p": ErrAuthorizationID,
		"\x00a\x00": ErrMalformed, "\x00\x00p": ErrMalformed, "\x00a\x00p\x00": ErrMalformed, "": ErrMalformed,
	} {
		if _, _, err := ParsePlain([]byte(message)); !errors.Is(err, want) {
			t.Errorf("PLAIN %q: %v, want %v", message, err, want)
		}
	}
	for message, want := range map[string]string{
		"n,,\x01auth=Bearer t\x01\x01": " t", "n,a=b,\x01x=y\x01auth=bearer  t\x01\x01": "b t",
		"n,,\x01auth=Basic t\x01\x01": " ", "n,,\x01auth=Bearer t\x01auth=Bearer u\x01\x01": " ", "\x01": " ",
	} {
		if id, token, err := ParseBearer([]byte(message)); id+" "+token != want || (err == nil) != (token != "") {
			t.Errorf("OAUTHBEARER %q: %q, %q, %v", message, id, token, err)
		}
	}
}

func TestJAAS(t *testing.T) {
	m, err := ParseJAAS(`org.apache.kafka.common.security.plain.PlainLoginModule Required // users
		user_a="p;\"q\\" /* x="y" */ user_b = 'r\101\n' "user_c@d"=word-1;`)
	want := map[string]string{"user_a": `p;"q\`, "user_b": "rA\n", "user_c@d": "word-1"}
	if err != nil || m.Class != "PlainLoginModule" || !maps.Equal(m.Options, want) {
		t.Errorf("got %+v, %v", m, err)
	}
	for _, text := range []string{"", "M;", `M a="secret";`, `M required a="secret"`, `M required a="secret;`,
		`M required a=secret secret;`, `M required a=;`, `M required; N required a="secret";`, "M required /* secret;"} {
		if _, err := ParseJAAS(text); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// FuzzMessages: no message panics, and none logs in without the password.
func FuzzMessages(f *testing.F) {
	f.Add("n,a=u,n=u,r=1,x=y", "c=bixhPXUs,r=1AAAA,p="+base64.StdEncoding.EncodeToString(make([]byte, 32)))
	f.Add("u\x00u\x00p", "n,,\x01auth=Bearer t\x01\x01")
	f.Fuzz(func(t *testing.T, first, second string) {
		if user, password, err := ParsePlain([]byte(first)); err == nil && !strings.HasSuffix(first, user+"\x00"+password) {
			t.Errorf("PLAIN: %q, %q", user, password)
		}
		if _, token, err := ParseBearer([]byte(second)); err == nil && (token == "" || !strings.Contains(second, token)) {
			t.Errorf("OAUTHBEARER: %q", token)
		}
		if s, err := BeginScram([]byte(first)); err == nil {
			s.Challenge(Decoy(SHA256, "", s.User), make([]byte, 3))
			if _, err := s.Finish([]byte(second)); err == nil {
				t.Error("logged in")
			}
		}
	})
}

// FuzzJAAS: no text panics, and any quoted password reads back.
func FuzzJAAS(f *testing.F) {
	f.Add(`a.B required k="v\"\12" /* c */ l='w';`)
	f.Fuzz(func(t *testing.T, text string) {
		_, _ = ParseJAAS(text)
		m, err := ParseJAAS(`M required p="` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(text) + `";`)
		if err != nil || m.Options["p"] != text {
			t.Errorf("got %+v, %v", m, err)
		}
	})
}
