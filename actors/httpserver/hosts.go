package httpserver

import (
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"

	"chronik/protocol/config"
)

// KnownHost reports whether a host is an address or one of the node's names. Any other may be a website that has
// pointed its name at the node (DNS rebinding).
func KnownHost(s *config.Settings, host string) bool {
	if _, err := netip.ParseAddr(host); err == nil {
		return true
	}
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

// admitOrigin keeps other websites from changing a node that has no login. Browsers send Origin with every method
// but GET and HEAD. Other clients send none, and may use any host name.
func (n *Server) admitOrigin(w http.ResponseWriter, r *http.Request, s Service) bool {
	origin := r.Header.Get("Origin")
	if origin == "" || KnownHost(n.Settings, hostOf(origin)) {
		return true
	}
	s.refuse(w, http.StatusForbidden,
		fmt.Sprintf("requests from the website %.200q are refused; if it is yours, add its host name to --console-hosts", origin))
	return false
}
