package loader

import (
	"strings"
	"testing"

	"chronik/protocol/config"
)

func TestConsoleURLAndOIDC(t *testing.T) {
	for flags, want := range map[string]string{
		"console-url=https://Ops.example:443/kafka":      "https://ops.example/kafka/",
		"console-url=http://[::1]:8080":                  "http://[::1]:8080/",
		"console-url=ops.example/kafka":                  "invalid URL",
		"console-url=http://a/{x}":                       "invalid URL",
		"console-url=http://a/#/topics":                  "invalid URL",
		"console-url=http://a/debug/x":                   "choose another path",
		"console-oidc-secret=s":                          "need --console-oidc-client-id",
		"console-oidc-client-id=c":                       "needs --console-url",
		"console-oidc-client-id=c console-url=http://a/": "a listener with OAUTHBEARER",
	} {
		g := Given{Mode: config.Standalone, Flags: map[string]string{"data-dir": "data"}}
		for flag := range strings.FieldsSeq(flags) {
			name, value, _ := strings.Cut(flag, "=")
			g.Flags[name] = value
		}
		if s, err := Load(g); (err == nil && s.ConsoleURL != want) || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %+v and %v, want %q", flags, s, err, want)
		}
	}
}
