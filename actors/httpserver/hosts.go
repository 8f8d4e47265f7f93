package httpserver

import (
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"

	"chronik/protocol/config"
)

// KnownHost reports whether a host is an IP address or one of the node's names. Any other may be a website that has
// pointed its name at the node (DNS rebinding).
func KnownHost(s *config.Settings, host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil || configuredHost(s, host)
}

func configuredHost(s *config.Settings, host string) bool {
	machine, _ := os.Hostname()
	names := append([]string{"localhost", machine, hostOf(s.ConsoleURL)}, s.ConsoleHosts...)
	listeners, _ := s.Listeners()
	for _, l := range listeners {
		names = append(names, l.Host, l.AdvertisedHost)
	}
	return host != "" && slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, host) })
}

func hostOf(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return ""
	}
	return strings.TrimSuffix(u.Hostname(), ".")
}

// fromInsecurePage reports whether a browser has sent a request over plain HTTP, as DNS rebinding requires.
func fromInsecurePage(h http.Header) bool {
	// Browsers send this only to HTTPS and localhost, and a page cannot add it. Node.js always sends it.
	if h.Get("Sec-Fetch-Mode") != "" {
		return false
	}
	// Some browsers let a page replace User-Agent. It can also replace Accept-Language, so any value counts.
	return namesBrowser(h) || h["Accept-Language"] != nil
}

func namesBrowser(h http.Header) bool { return strings.Contains(h.Get("User-Agent"), "Gecko") }

// proxied reports whether a browser's request has passed a proxy. Browsers send "Connection: keep-alive", which a
// page cannot change and nginx does not pass on. Programs that send Accept-Language may have no Connection at all.
func proxied(h http.Header) bool {
	direct := strings.EqualFold(h.Get("Connection"), "keep-alive") || (h["Connection"] == nil && !namesBrowser(h))
	return !direct || h["Via"] != nil || h["Forwarded"] != nil || h["X-Forwarded-For"] != nil
}

// CheckRebinding refuses a browser's request that may come from a website whose name points at the node or its proxy.
// Other clients may use any host name.
func CheckRebinding(s *config.Settings, r *http.Request) error {
	if !fromInsecurePage(r.Header) {
		return nil
	}
	// A page can omit its Referer, but cannot name another host in it.
	switch host, page := hostOf("//"+r.Host), hostOf(r.Referer()); {
	case configuredHost(s, page):
	case !KnownHost(s, host):
		return fmt.Errorf("unknown host name %.200q; if it is this node's, add it to --console-hosts", host)
	case proxied(r.Header) && page != host: // the proxy may have replaced Host
		return errors.New("without logins, a browser behind a proxy must use HTTPS or come from a known page; " +
			"give the proxy's address as --console-url, and open the console there; a script can send Sec-Fetch-Mode: cors")
	}
	return nil
}

// admitOrigin keeps other websites from changing a node that has no login, and from reading its resources. Browsers
// send Origin with every method but GET and HEAD.
func (n *Server) admitOrigin(w http.ResponseWriter, r *http.Request, s Service) bool {
	var err error
	if origin := r.Header.Get("Origin"); origin != "" && !KnownHost(n.Settings, hostOf(origin)) {
		err = fmt.Errorf("requests from the website %.200q are refused; if it is yours, add its host name to --console-hosts", origin)
	} else if s.Access == PerResource {
		err = CheckRebinding(n.Settings, r)
	}
	if err != nil {
		s.refuse(w, r, http.StatusForbidden, err.Error())
	}
	return err == nil
}
