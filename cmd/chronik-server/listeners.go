package main

import (
	"fmt"
	"io"
	"net"
	"strconv"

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
