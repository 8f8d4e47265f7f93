package credentials

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestClientSecretIsSentAsKafkaDoesAndThenTheOtherWay(t *testing.T) {
	for _, x := range []struct{ encode, secret, want string }{
		{"", "a+b", "a+b a+b"}, {"", "a%2Bb", "a+b a%2Bb a%2Bb"}, {"false", "a%2Bb", "a+b a%2Bb a%2Bb"},
		{"true", "a%2Bb", "a%2Bb a%2Bb"}, {"true", "a+b", "a%2Bb a+b a+b"}, {"", "another", "a+b a%2Bb a+b a%2Bb"},
	} {
		var got []string
		provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, secret, _ := r.BasicAuth()
			got = append(got, secret)
			if secret != x.secret {
				w.WriteHeader(http.StatusUnauthorized)
				_, _ = fmt.Fprintf(w, `{"error":%q}`, secret)
				return
			}
			_, _ = fmt.Fprint(w, `{"access_token":"jwt","expires_in":"1h"}`)
		}))
		next, err := tokenSource(map[string]string{"sasl.oauthbearer.token.endpoint.url": provider.URL,
			"sasl.oauthbearer.header.urlencode": x.encode, "jaas.clientId": "id", "jaas.clientSecret": "a+b"})
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if token, err := next(t.Context()); (token == "jwt") == (x.secret == "another") || strings.Contains(fmt.Sprint(err), "a+b") {
				t.Errorf("%+v: %q, %v", x, token, err)
			}
		}
		provider.Close()
		if strings.Join(got, " ") != x.want {
			t.Errorf("%+v: the provider got %v", x, got)
		}
	}
}
