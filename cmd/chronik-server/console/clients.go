package console

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/protocol/config"
)

// maxListedConnections bounds the work and the size of one node's answer.
const maxListedConnections = 5000

// connectedClient groups the connections to one node that agree in all these fields.
type connectedClient struct {
	Node        int32  `json:"node"`
	Principal   string `json:"principal"`
	Address     string `json:"address"`
	Listener    string `json:"listener"`
	Protocol    string `json:"protocol"` // "" if unknown
	ClientID    string `json:"client_id"`
	Software    string `json:"software"`
	Connections int    `json:"connections"`
}

func (c connectedClient) text() string {
	listener := c.Listener
	if listener == config.PlaintextListener && c.Protocol != "" { // it keeps this name after `cluster secure`
		listener = ""
	}
	return strings.Join([]string{c.ClientID, c.Principal, c.Address, c.Software, listener, c.Protocol}, " ")
}

func (in *inspector) clients() (all []connectedClient, unlisted int) {
	system := in.node.Runtime.System
	var asked []*actor.Future
	for pid := range in.node.View.Connections.Range {
		if len(asked) == maxListedConnections {
			unlisted++
			continue
		}
		future := actor.NewFuture(system, statsAge) // a connection that has just closed never answers
		system.Root.Send(pid.(*actor.PID), &message.DescribeConnection{ReplyTo: message.ReplyTo{PID: future.PID()}})
		asked = append(asked, future)
	}
	counts := map[connectedClient]int{}
	for _, future := range asked {
		answer, _ := future.Result()
		if r, ok := answer.(*message.DescribeConnectionReply); ok {
			counts[connectedClient{int32(in.node.View.NodeID), r.Principal, r.Address, r.Listener, r.Protocol, r.ClientID,
				r.Software[:min(len(r.Software), maxKey/4)], 0}]++
		}
	}
	for client, n := range counts {
		client.Connections = n
		all = append(all, client)
	}
	return all, unlisted
}

func (c *call) listClients() (list[connectedClient], error) {
	var all []connectedClient
	for node, f := range c.inspect("clients", c.online(), inspection{Clients: true}) {
		all = append(all, f.Clients...)
		if f.Unlisted > 0 {
			c.noteMissing(fmt.Sprintf("clients of node %d", node), fmt.Errorf("%d more connections", f.Unlisted))
		}
	}
	slices.SortFunc(all, func(a, b connectedClient) int {
		return cmp.Or(cmp.Compare(a.text(), b.text()), cmp.Compare(a.Node, b.Node))
	})
	return listOf(c, all, connectedClient.text)
}
