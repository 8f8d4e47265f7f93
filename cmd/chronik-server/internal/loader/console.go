package loader

import (
	"net/url"
	"path"
	"slices"
	"strings"

	"chronik/protocol/config"
)

func (l *loader) console() {
	if l.s.Role == config.ControllerOnly { // the console is a Kafka client of its node
		l.s.Console = config.ConsoleOff
		return
	}
	switch mode := config.ConsoleMode(l.text("console")); mode {
	case "", config.ConsoleOn:
	case config.ConsoleReadOnly, config.ConsoleOff:
		l.s.Console = mode
	default:
		l.fail("%s: invalid value %q; use on, read-only or off", l.option("console").origin, mode)
	}
	for host := range strings.SplitSeq(l.text("console-hosts"), ",") {
		host = strings.TrimSpace(host)
		if strings.ContainsAny(host, ":/* ") {
			l.fail("%s: invalid host name %q; give it without scheme, port or wildcard",
				l.option("console-hosts").origin, host)
		} else if host != "" {
			l.s.ConsoleHosts = append(l.s.ConsoleHosts, host)
		}
	}
	l.s.ClusterName = l.text("cluster-name")
	l.s.ConsoleRegistry, l.s.ConsoleRegistryConfig = l.text("console-registry"), l.text("console-registry-config")
	l.consoleURL()
	l.consoleOIDC()
}

// reservedPaths are the first path segments that the HTTP port's own services use.
var reservedPaths = []string{"api", "assets", "can-stop", "debug", "faults", "healthz", "metrics", "readyz", "registry"}

func (l *loader) consoleURL() {
	text := l.text("console-url")
	if text == "" {
		return
	}
	u, err := url.Parse(text)
	isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Hostname() != ""
	if !isHTTP || u.User != nil || strings.ContainsAny(text, "?#") || u.EscapedPath() != u.Path {
		l.fail("%s: invalid URL; write it like https://ops.example.com/kafka/", l.option("console-url").origin)
		return
	}
	prefix := path.Clean("/" + u.Path)
	first, _, _ := strings.Cut(prefix[1:], "/")
	if slices.Contains(reservedPaths, first) || (first == "rest" && l.s.RESTProxy) {
		l.fail("%s: the node itself serves /%s; choose another path", l.option("console-url").origin, first)
	}
	host := strings.TrimSuffix(strings.ToLower(u.Host), map[string]string{"http": ":80", "https": ":443"}[u.Scheme])
	l.s.ConsoleURL = u.Scheme + "://" + host + strings.TrimSuffix(prefix, "/") + "/"
}

func (l *loader) consoleOIDC() {
	id := l.text("console-oidc-client-id")
	secret := l.text("console-oidc-secret")
	scopes := l.text("console-oidc-scopes")
	audience := l.text("console-oidc-audience")
	if id == "" {
		if secret != "" || scopes != "" || audience != "" {
			l.fail("--console-oidc-audience, --console-oidc-secret and --console-oidc-scopes need --console-oidc-client-id")
		}
		return
	}
	origin := l.option("console-oidc-client-id").origin
	if l.text("console-url") == "" {
		l.fail("%s needs --console-url, which is the client's redirect URI", origin)
	}
	listeners, err := l.s.Listeners() // checkListeners reports the error
	if err == nil && !slices.ContainsFunc(listeners, func(x config.Listener) bool {
		enabled := x.Protocol.SASL() && slices.Contains(x.Setting("sasl.enabled.mechanisms").List(), "OAUTHBEARER")
		return (enabled || x.SecuredOAuth()) &&
			strings.HasPrefix(x.MechanismSetting("OAUTHBEARER", "sasl.oauthbearer.expected.issuer").Value, "http")
	}) {
		l.fail("%s needs a listener with OAUTHBEARER whose sasl.oauthbearer.expected.issuer is the provider's URL; "+
			"on a plaintext listener that is secured later, set %s=true", origin, config.KeySecuredOAuth)
	}
	all := strings.Fields("openid " + strings.ReplaceAll(scopes, ",", " "))
	slices.Sort(all)
	l.s.ConsoleOIDC = config.ConsoleOIDC{ClientID: id, ClientSecret: secret, Scopes: slices.Compact(all), Audience: audience}
}
