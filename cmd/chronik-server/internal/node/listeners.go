package node

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"strconv"

	"chronik/actors/access/auth"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/config"
)

// printListeners adds the listeners to the banner, unless there is only PLAINTEXT.
func printListeners(w io.Writer, s *config.Settings) {
	all, _ := s.Listeners() // the node has started with them
	if len(all) == 1 && all[0].Name == config.PlaintextListener && all[0].Protocol == config.Plaintext {
		return
	}
	for _, l := range all {
		advertised := ""
		if l.AdvertisedHost != "" {
			advertised = ", advertised: " + net.JoinHostPort(l.AdvertisedHost, strconv.Itoa(l.AdvertisedPort))
		}
		_, _ = fmt.Fprintf(w, "  Listener:      %s (%s%s)\n", l.Endpoint, l.Protocol, advertised)
	}
}

// advertisedText says which address the clients of the default listener are told.
func advertisedText(s *config.Settings) string {
	if s.AdvertisedHost != "" {
		return net.JoinHostPort(s.AdvertisedHost, strconv.Itoa(cmp.Or(s.AdvertisedPort, s.KafkaPort)))
	}
	text := "the IP address at which a connection arrives"
	all, _ := s.Listeners()
	if len(all) > 0 && all[0].AdvertisedPort != 0 {
		text += fmt.Sprintf(", port %d", all[0].AdvertisedPort)
	}
	if len(all) > 1 {
		return text + "; change it with advertised.listeners"
	}
	return text + "; change it with --advertised-addr"
}

// containerWarnings returns a text if clients that use a published port would be sent to the container's own address.
func containerWarnings(s *config.Settings) []string {
	all, _ := s.Listeners() // --advertised-addr would apply to each of them
	if !s.InImage || len(all) > 1 || s.AdvertisedHost != "" || s.Role == config.ControllerOnly {
		return nil
	}
	return []string{"clients are sent to the container's own address, which the host may not reach, as with Docker " +
		"Desktop; for clients on the host, add --advertised-addr localhost:PUBLISHED_PORT"}
}

// loginWarnings returns a text if a plaintext listener is bound beyond loopback.
func loginWarnings(s *config.Settings) []string {
	all, _ := s.Listeners()
	for _, l := range all {
		if l.Protocol != config.Plaintext || !(health.Port{Address: l.Addr()}).Exposed() {
			continue
		}
		advice := "run " + remedy.Secure.With().String()
		if !s.InImage { // a container's loopback address is out of reach
			advice += ", or bind it to 127.0.0.1, as with --bind-addr"
		}
		return []string{fmt.Sprintf("anyone who can reach port %d can connect without a login; %s", l.Port, advice)}
	}
	return nil
}

// boundText describes a listen address. It begins with an address that can be connected to.
func boundText(listen string) string {
	if local := reachable(listen, "localhost"); local != listen {
		return local + " and all other addresses of this machine"
	}
	return listen
}

// securedBanner ends the banner of a secured node, which might refuse the commands that the usual banner suggests.
const securedBanner = "  Security:      managed by `chronik-server cluster secure`; connect with its client files\n" +
	"Press Ctrl-C to stop. Acknowledged records are on disk.\n"

// withEnrollment returns the settings with the cluster secret that is in effect. e may be nil.
func withEnrollment(s *config.Settings, e *auth.Enrollment) *config.Settings {
	if e == nil || !e.Required {
		return s
	}
	s = new(*s)
	s.ClusterSecret, s.ClusterSecretOptional = cmp.Or(s.ClusterSecret, e.Secret), false
	return s
}

// minSecret is the length below which a cluster secret could be guessed by a host that a node dials.
const minSecret = 16

// peerWarnings returns texts about a peer port that is not safe.
func peerWarnings(s *config.Settings) []string {
	host, _, _ := net.SplitHostPort(s.RaftAddr)
	switch {
	case s.Mode != config.RaftCluster || host == "localhost" || net.ParseIP(host).IsLoopback():
	case s.ClusterSecret == "":
		return []string{"--cluster-secret is not set: anyone who can reach --raft-addr can impersonate a node and " +
			"read all data; set the same secret on all nodes, preferably with CHRONIK_CLUSTER_SECRET, or run " +
			remedy.Secure.With().String()}
	case s.ClusterSecretOptional:
		return []string{"--cluster-secret-optional is set: anyone who can reach --raft-addr can impersonate a node; " +
			"remove it once all nodes have the secret"}
	case len(s.ClusterSecret) < minSecret:
		return []string{"--cluster-secret is short enough to be guessed; use a random one, such as from " +
			"`openssl rand -hex 32`"}
	}
	return nil
}

// reachable returns a listen address in a form that can be connected to, with host in place of a wildcard.
func reachable(listen, host string) string {
	if h, port, err := net.SplitHostPort(listen); err == nil && net.ParseIP(h).IsUnspecified() {
		return net.JoinHostPort(host, port)
	}
	return listen
}
