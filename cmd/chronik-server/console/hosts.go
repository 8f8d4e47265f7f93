package console

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"chronik/actors/httpserver"
	"chronik/protocol/acl"
	"chronik/protocol/config"
)

// publicAddress is the origin and path prefix of --console-url, or zero if the option is not set.
type publicAddress struct{ origin, prefix string }

func publicAddressOf(settings *config.Settings) publicAddress {
	u, err := url.Parse(settings.ConsoleURL)
	if err != nil || u.Host == "" {
		return publicAddress{}
	}
	return publicAddress{u.Scheme + "://" + u.Host, strings.TrimSuffix(u.Path, "/")}
}

// namesUpstream reports whether a Host header is what nginx sends by default: the name of an upstream block. No public
// website has a name without a dot, and a browser that talks to the node itself sends the port.
func (s *Console) namesUpstream(host string) bool {
	return host != "" && !strings.ContainsAny(host, ".:") && s.Settings.MetricsPort != 80
}

// checkOrigin refuses cross-site requests. A site that points its own name at this node (DNS rebinding) fails the Host check.
func (s *Console) checkOrigin(r *http.Request) error {
	host := strings.TrimSuffix((&url.URL{Host: r.Host}).Hostname(), ".")
	known := httpserver.KnownHost(s.Settings, host)
	if !known && !s.namesUpstream(r.Host) {
		return refuse(http.StatusForbidden, "unknown host name %q; if it is this node's, add it to --console-hosts", host)
	}
	if !strings.HasPrefix(r.URL.Path, apiPrefix) {
		return nil // links from other sites may open a page
	}
	// A proxy may also replace Host with a known one, such as the node's address.
	if (!known || s.public.origin != "") && !s.loginRequired() {
		if err := s.checkReferer(r, known); err != nil {
			return err
		}
	} else if err := httpserver.CheckRebinding(s.Settings, r); err != nil && !s.loginRequired() {
		return refuse(http.StatusForbidden, "%v", err)
	}
	site, origin := r.Header.Get("Sec-Fetch-Site"), r.Header.Get("Origin")
	switch {
	case site == "same-origin": // only the browser sets this, and it knows the address in front of any proxy
	case site != "" && site != "none":
		return refuse(http.StatusForbidden, "requests from other sites are refused")
	case origin != "" && origin != s.public.origin && origin != "https://"+r.Host &&
		(origin != "http://"+r.Host || r.TLS != nil):
		return refuse(http.StatusForbidden, "requests from other sites are refused; if %.200q is a proxy for this "+
			"console, give its address as --console-url", origin)
	}
	return nil
}

// checkReferer guards against DNS rebinding when a proxy has replaced the Host header. A page can omit its Referer, but
// cannot name another origin in it. With logins the check is not needed, since another origin has no token.
func (s *Console) checkReferer(r *http.Request, knownHost bool) error {
	if s.public.origin == "" {
		return refuse(http.StatusForbidden, "unknown host name %q; behind a proxy, give its address as --console-url, "+
			"or have it pass on the Host header and add that name to --console-hosts", r.Host)
	}
	from := func(origin string) bool { return strings.HasPrefix(r.Referer()+"/", origin+"/") }
	direct := knownHost && (from("http://"+r.Host) || from("https://"+r.Host))
	if !direct && !from(s.public.origin) {
		return refuse(http.StatusForbidden, "open the console at the address in --console-url; without logins, "+
			"a script must send that address as Referer (curl -e URL)")
	}
	return nil
}

// checkHostRules refuses a user who would gain a right because brokers see this node's address instead of the
// browser's: by escaping a Deny for the browser's address, or by meeting an Allow for the node's.
func (c *call) checkHostRules() error {
	access, principal := &c.console.Node.Config().Access, c.session.principal()
	if !access.Authorize || access.Policy.Super(principal) {
		return nil
	}
	browser, _ := netip.ParseAddrPort(c.r.RemoteAddr)
	im := c.console.Node.View.Image()
	if a := gainedRight(im.Rules().ACLs.All(), principal, c.policy(im).Groups, browser.Addr(), localAddresses); a != nil {
		return refuse(http.StatusForbidden, "an ACL of %s names a host, and the console cannot act from your "+
			"address; use a Kafka client, or a user whose ACLs apply to all hosts", a.Principal)
	}
	return nil
}

// gainedRight returns a host-specific ACL that gives principal more rights through the console than from the browser's
// address, or nil.
func gainedRight(rules []acl.ACL, principal string, groups acl.Groups, browser netip.Addr, local func() []netip.Addr) *acl.ACL {
	var own []netip.Addr
	for i, a := range rules {
		if a.Host == acl.Wildcard || !groups.Names(&rules[i], principal) {
			continue
		}
		first, _, _ := strings.Cut(a.Host, "/")
		host, err := netip.ParseAddr(first)
		if err != nil {
			continue // matches no client
		}
		if own == nil {
			own = local()
		}
		matches := func(x netip.Addr) bool { return a.MatchesHost(x.String()) }
		isBrowser := matches(browser)
		isNode := own == nil || host.IsLoopback() || slices.ContainsFunc(own, matches)
		escapesDeny := a.Permission == acl.Deny && isBrowser
		gainsAllow := a.Permission == acl.Allow && isNode && !isBrowser
		if escapesDeny || gainsAllow {
			return &rules[i]
		}
	}
	return nil
}

func canonicalAddr(a netip.Addr) netip.Addr { return a.WithZone("").Unmap() }

// localAddresses returns the addresses of this machine's interfaces, or nil if they are unknown.
func localAddresses() (all []netip.Addr) {
	addrs, _ := net.InterfaceAddrs()
	for _, a := range addrs {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			all = append(all, canonicalAddr(p.Addr()))
		}
	}
	return all
}
