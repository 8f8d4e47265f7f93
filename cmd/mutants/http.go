package main

const httpGuard = "actors/httpserver/http_guard.go"

var (
	httpLoginTests = []string{"-count=1 -run TestHTTPPortSecurity ./cmd/internal/e2e/security"}
	httpTableTests = []string{"-count=1 ./actors/httpserver"}
	httpACLTests   = []string{"-count=1 -run TestHTTPAuthorizesResources ./actors/inprocess"}
	otherSiteTests = []string{"-count=1 -run TestOtherSitesAreRefused ./cmd/chronik-server/console"}
)

// httpMutants open the HTTP port to strangers.
var httpMutants = []mutant{
	{"HTTP", "a wrong password logs in", "actors/access/auth/http.go",
		`return "", claim, o.Err`, "return o.User, claim, nil", httpLoginTests},
	{"HTTP", "--metrics-auth has no effect", httpGuard,
		"metrics && !n.Settings.MetricsAuth", "metrics", httpLoginTests},
	{"HTTP", "a user who may read metrics may inject faults", httpGuard,
		"operation := acl.Alter", "operation := acl.Describe", httpLoginTests},
	{"HTTP", "a path without a service is public", "actors/httpserver/services.go",
		"Service{Access: Operator}", "Service{Access: Public}", httpTableTests},
	{"HTTP", "resources are served before the broker has started", httpGuard,
		"access == PerResource && c.gate == nil", "false", httpTableTests},
	{"HTTP", "a user may use every resource", "actors/httpserver/caller.go",
		"return c.gate.Authorize(c.Subject, p, name)", "return nil", httpACLTests},
	{"HTTP", "connections have no limit", "actors/httpserver/connections.go",
		"len(h.open) > h.limit", "len(h.open) > 1000*h.limit",
		[]string{"-count=1 -run TestObserversAreLimited ./actors/httpserver"}},
	{"HTTP", "the console serves requests of other origins", "cmd/chronik-server/console/hosts.go",
		`r.Header.Get("Origin")`, `""`, otherSiteTests},
	{"HTTP", "the console answers to any host name", "cmd/chronik-server/console/hosts.go",
		"url.URL{Host: r.Host}", `url.URL{Host: "localhost"}`, otherSiteTests},
	{"HTTP", "the console serves a rebound site through a proxy", "cmd/chronik-server/console/hosts.go",
		`(!known || s.public.origin != "") && !s.loginRequired()`, "false", []string{"-count=1 -run TestProxyWithoutLogin ./cmd/chronik-server/console"}},
	{"HTTP", "the console shows all of an outside registry", "cmd/chronik-server/console/registry.go",
		"g.hidden == nil", "true", []string{"-count=1 -run TestSchemasHaveTheReadersRights ./cmd/chronik-server/console"}},
	{"HTTP", "a console session outlives its password", "actors/httpserver/ticket/ticket.go",
		"h.Write(c.StoredKey)", "_ = c", consoleSessionTests},
	{"HTTP", "a console session outlives its logout", "cmd/chronik-server/console/session.go",
		"End: true", "End: false", consoleSessionTests},
	{"HTTP", "an idle console session stays valid", "cmd/chronik-server/console/session.go",
		"stored.Expiry <= now.UnixMilli()", "stored.Expiry == 0", consoleSessionTests},
}

var consoleSessionTests = []string{"-count=1 -run TestWhatEndsASession ./cmd/chronik-server/console"}
