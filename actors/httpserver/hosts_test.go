package httpserver

import (
	"net/http/httptest"
	"strings"
	"testing"

	"chronik/actors/access/gate"
	"chronik/protocol/config"
)

func TestRegistryRefusesReboundPages(t *testing.T) {
	const browser, direct = "User-Agent=Mozilla/5.0 (KHTML, like Gecko)", "|Connection=keep-alive"
	for _, c := range []struct {
		host, headers string
		want          bool
	}{
		{"any.example", "User-Agent=python-httpx/0.28" + direct, true},
		{"any.example", "User-Agent=Mozilla/5.0 PowerShell/7", true},
		{"any.example", "User-Agent=node|Accept-Language=*|Sec-Fetch-Mode=cors", true},
		{"upstream", "User-Agent=Java/21|Connection=close", true},
		{"any.example", browser + "|Sec-Fetch-Mode=navigate", true},
		{"192.0.2.1:8081", browser + direct, true},
		{"UI.example.:8081", browser + direct, true},
		{"upstream", browser + "|Referer=http://ui.example/", true},
		{"192.0.2.1:8081", browser + "|Referer=http://192.0.2.1/", true},
		{"any.example", browser + direct, false},
		{"any.example", browser + direct + "|Referer=http://any.example/", false},
		{"any.example", "User-Agent=node|Accept-Language=" + direct, false},
		{"localhost:8081", "User-Agent=script|Accept-Language=*", true},
		{"any.example", "User-Agent=script|Accept-Language=*", false},
		{"192.0.2.1:8081", "User-Agent=script|Accept-Language=*|Connection=close", false},
		{"192.0.2.1:8081", browser, false},
		{"upstream", browser, false},
		{"192.0.2.1:8081", browser + "|Connection=close", false},
		{"192.0.2.1:8081", browser + "|Referer=http://192.0.2.2/", false},
		{"192.0.2.1:8081", browser + direct + "|X-Forwarded-For=192.0.2.2", false},
	} {
		r := httptest.NewRequest("GET", "http://"+c.host+"/subjects", nil)
		for line := range strings.SplitSeq(c.headers, "|") {
			name, value, _ := strings.Cut(line, "=")
			r.Header.Set(name, value)
		}
		for auth, want := range map[security]bool{unprotected: c.want, migrating: c.want, secured: true} {
			n := &Server{Options: Options{Settings: &config.Settings{ConsoleHosts: []string{"ui.example"}}, Auth: auth}}
			if got := n.authorizeHTTP(httptest.NewRecorder(), r, registryService(""), &Caller{gate: &gate.Gate{}}); got != want {
				t.Errorf("%s, %s, %s: admitted: %t", auth, c.host, c.headers, got)
			}
		}
	}
}
