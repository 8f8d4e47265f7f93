package credentials

import "testing"

func TestServers(t *testing.T) {
	for text, want := range map[string]string{"": "", " a:1, b:2,": "a:1,b:2", "SASL_SSL://a:1": "a:1",
		"a,[::1],[::1]:2": "a:9092,[::1]:9092,[::1]:2", "a:1 # not staging": "a:1"} {
		for _, key := range []string{"bootstrap.servers", "metadata.broker.list"} {
			if got := servers(map[string]string{key: text}); got != want {
				t.Errorf("%s=%s: %q, want %q", key, text, got, want)
			}
		}
	}
}
