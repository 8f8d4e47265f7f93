package clustercmd

import (
	"fmt"
	"net"
	"strconv"

	"chronik/actors/node/health/remedy"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

// joinPlaceholder stands for the Raft address of a running node, which Kafka's API does not tell.
const joinPlaceholder = "RAFT-HOST:RAFT-PORT"

func addNodeCommand() command.Command {
	return command.Command{
		Name: "add-node", Args: "[RAFT-HOST:PORT]", Run: addNode,
		Summary: "print the command that starts a new node",
		Details: "The address is the --raft-addr of any running node, as seen from the new machine.",
		Example: "node-1:5001",
	}
}

// addNode prints the command line for the new machine. The cluster does not have to be prepared.
func addNode(r *command.Run) error {
	join := r.CLI.Args().First()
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
	v, err := look(r)
	if err != nil {
		return err
	}
	next := int32(1)
	for _, n := range v.Members() {
		next = max(next, n.ID+1)
		if n.Addr == join && join != "" {
			return fmt.Errorf("%s is the Kafka address of node %d; use its Raft address, which node %d prints at "+
				"startup after \"Peers:\"", join, n.ID, n.ID)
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
	r.Say("Run this on the new machine. Replace NEW-HOST with the host name that clients and other nodes use for it:\n")
	line := fmt.Sprintf("chronik-server --node-id %d --advertised-addr NEW-HOST raft-cluster --raft-addr 0.0.0.0:%s --join %s", next, port, where)
	r.Say("  %s\n", line)
	if join == "" {
		r.Say("Replace %s with the --raft-addr (CHRONIK_RAFT_ADDR) of any running node, as seen from "+
			"the new machine.\n"+
			"A node prints it at startup after \"Peers:\"; `%s` fills it in.",
			joinPlaceholder, r.Suggest("cluster add-node HOST:PORT"))
	}
	r.Say("If the nodes start from a config file, as the package's service does, copy that file instead and set node.id=%d.\n"+
		"\"Adding a node\" in `chronik-server help operations` has the lines to add.", next)
	r.Say("If the cluster has a secret, %s.", remedy.SecretAdvice())
	r.Say("Once the node has "+
		"joined (%s), the autopilot fills it. Unless autopilot.mode is balance, move replicas to it:\n"+
		"  %s", r.Suggest("cluster status"), r.Remedy(remedy.Rebalance.With()).Line())
	return r.Show(struct {
		Node    int32  `json:"node"`
		Command string `json:"command"`
	}{next, line}, nil)
}
