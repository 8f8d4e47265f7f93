package main

import (
	"fmt"
	"net"
	"strconv"

	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/internal/term"
)

// joinPlaceholder stands for the Raft address of a running node, which Kafka's API does not tell.
const joinPlaceholder = "RAFT-HOST:RAFT-PORT"

// addNode prints the command line for the new machine. The cluster does not have to be prepared.
func (o *operator) addNode(c *cli.Context) error {
	if err := arguments(c, 0, 1); err != nil {
		return err
	}
	join := c.Args().First()
	if join != "" {
		host, port, err := net.SplitHostPort(join)
		n, bad := strconv.Atoi(port)
		switch {
		case err != nil || host == "" || bad != nil || n < 1 || n > 65535:
			return term.Usage("invalid address %q; use HOST:PORT, the --raft-addr of a running node as seen from the new "+
				"machine", join)
		case host == "0.0.0.0" || host == "::":
			return term.Usage("%q is a wildcard listen address; use the node's host name, for example node-1:%s", join, port)
		}
	}
	v, err := o.look()
	if err != nil {
		return err
	}
	next := int32(1)
	for _, n := range v.nodes {
		next = max(next, n.id+1)
		if n.addr == join && join != "" {
			return fmt.Errorf("%s is the Kafka address of node %d; use its Raft address, which node %d prints at "+
				"startup after \"Peers:\"", join, n.id, n.id)
		}
	}
	port := "5001"
	if _, p, err := net.SplitHostPort(join); err == nil {
		port = p
	}
	where := join
	if where == "" {
		where = joinPlaceholder
	}
	fmt.Fprintf(o.out,
		"Run this on the new machine. Replace NEW-HOST with the host name that clients and other nodes use for it:\n\n")
	fmt.Fprintf(o.out, "  chronik-server --node-id %d --advertised-addr NEW-HOST raft-cluster --raft-addr 0.0.0.0:%s --join %s\n\n", next, port, where)
	if join == "" {
		fmt.Fprintf(o.out, "Replace %s with the --raft-addr (CHRONIK_RAFT_ADDR) of any running node, as seen from "+
			"the new machine.\n"+
			"A node prints it at startup after \"Peers:\"; `%s` fills it in.\n",
			joinPlaceholder, o.command("add-node HOST:PORT"))
	}
	_, err = fmt.Fprintf(o.out, "If the cluster has a secret, also set CHRONIK_CLUSTER_SECRET. Once the node has "+
		"joined (%s), move replicas to it:\n"+
		"  %s\n", o.command("status"), o.command("rebalance"))
	return err
}
