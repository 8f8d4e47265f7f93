package cluster

import (
	"net"
	"strconv"
	"strings"
)

// Endpoints lists the advertised addresses of a node's listeners: "NAME://host:port,…". It is empty for a node
// whose only listener is PLAINTEXT, and while the cluster's feature level does not allow it. It is a string so
// that nodes can be compared.
type Endpoints string

// With returns the list with one more listener.
func (e Endpoints) With(listener, host string, port int) Endpoints {
	if e != "" {
		e += ","
	}
	return e + Endpoints(listener+"://"+net.JoinHostPort(host, strconv.Itoa(port)))
}

// Find returns the address of a listener. host is "" if there is none.
func (e Endpoints) Find(listener string) (host string, port int32) {
	for entry := range strings.SplitSeq(string(e), ",") {
		if name, addr, _ := strings.Cut(entry, "://"); name == listener {
			host, text, err := net.SplitHostPort(addr)
			n, err2 := strconv.ParseUint(text, 10, 16)
			if err == nil && err2 == nil {
				return host, int32(n)
			}
		}
	}
	return "", 0
}

// At returns a copy of the registration without the fields that the image's feature level does not allow.
func (n Node) At(im *Image) *Node {
	if !im.AtLeast(Level2) {
		n.Listeners = ""
	}
	if !im.AtLeast(Level5) {
		n.Settings, n.PausesRetention = "", false
	}
	return &n
}
