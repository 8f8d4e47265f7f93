package broker

import (
	"chronik/actors/access/auth"
	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/protocol/config"
)

// ports are the open ports of the listeners for Kafka clients, the default one first.
type ports []env.Listener

// Addr implements env.Listener.
func (p ports) Addr() string {
	if len(p) == 0 { // a dedicated controller
		return ""
	}
	return p[0].Addr()
}

// Close implements env.Listener.
func (p ports) Close() {
	for _, l := range p {
		l.Close()
	}
}

// accepted is a client's connection that has no actor yet.
type accepted struct {
	socket   env.Socket
	listener *auth.Listener
}

// openPorts opens all ports before any actor starts, so that a port in use makes the start fail cleanly.
func (b *Broker) openPorts() error {
	if err := b.clients.listen(); err != nil {
		return err
	}
	err := b.peers.listenPeers()
	if err != nil {
		b.clients.kafkaListener.Close()
	}
	return err
}

func (c *clients) listen() error {
	var open ports
	for _, l := range c.auth.Listeners {
		port, err := c.node.Env.Network.Listen(l.Addr(), func(s env.Socket) { c.connected(&accepted{s, l}) })
		if err != nil {
			open.Close()
			if l.Default {
				return &ListenError{"--kafka-port", l.Addr(), err}
			}
			return &ListenError{"listeners", l.Addr(), err}
		}
		open = append(open, port)
	}
	c.kafkaListener = open
	return nil
}

// connected runs on a listener's goroutine.
func (c *clients) connected(a *accepted) {
	switch pid := c.node.Broker(); {
	case a.socket.Scarce(): // closed here, since the next one may come before an actor handles this one
		c.turned.Add(1)
		a.socket.Close()
	case pid == nil:
		a.socket.Close()
	default:
		c.node.Runtime.System.Root.Send(pid, a)
	}
}

// endpoints returns the listeners for this node's registration.
func endpoints(listeners []*auth.Listener) (out cluster.Endpoints) {
	if len(listeners) == 1 && listeners[0].Name == config.PlaintextListener {
		return ""
	}
	for _, l := range listeners {
		if l.AdvertisedHost != "" {
			out = out.With(l.Name, l.AdvertisedHost, l.AdvertisedPort)
		}
	}
	return out
}
