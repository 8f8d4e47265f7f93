package accesscmd

import (
	"cmp"
	"slices"
	"time"

	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/provision"
)

// secureResult is the output of `cluster secure`: the state at its end.
type secureResult struct {
	ClusterID string            `json:"cluster_id"`
	Nodes     []nodeState       `json:"nodes"`
	Plaintext []plaintextClient `json:"plaintext_clients"`
}

type nodeState struct {
	ID      int32  `json:"id"`
	Address string `json:"address"`
	Key     string `json:"key"`
	State   string `json:"state"`
	Secured bool   `json:"secured"`
}

type plaintextClient struct {
	Host        string `json:"host"`
	ClientID    string `json:"client_id"`
	Node        int32  `json:"node"`
	Connections int    `json:"connections"`
	GoneMillis  int64  `json:"gone_ms"`
}

func (v *survey) states() (out []nodeState) {
	states := map[provision.Step]string{provision.Describe: "open", provision.Enroll: "open; has the secret",
		provision.Require: "open; links encrypted", provision.Enable: "SASL_SSL and plaintext", provision.Close: "secured"}
	for _, n := range v.nodes {
		x := nodeState{ID: n.Node, Address: n.addr, State: states[n.Done], Secured: n.Reached(provision.Close)}
		if n.controller != nil {
			x.Address, x.State = "", "controller; "+x.State
		}
		if n.PublicKey != nil {
			x.Key = provision.Fingerprint(n.PublicKey)
		}
		if n.Obstacle != "" {
			x.State = "cannot be secured: " + n.Obstacle
		}
		out = append(out, x)
	}
	for _, id := range v.down {
		out = append(out, nodeState{ID: id, State: "down"})
	}
	return out
}

// plaintext returns the plaintext clients that are connected, or were within the given period.
func (v *survey) plaintext(within time.Duration) []plaintextClient {
	out := []plaintextClient{}
	for _, n := range v.nodes {
		for _, c := range n.Plaintext {
			if c.Connections > 0 || c.Gone < within {
				out = append(out, plaintextClient{c.Host, c.ClientID, n.Node, c.Connections, c.Gone.Milliseconds()})
			}
		}
	}
	slices.SortStableFunc(out, func(a, b plaintextClient) int {
		return cmp.Or(cmp.Compare(a.Host, b.Host), cmp.Compare(a.ClientID, b.ClientID))
	})
	return out
}

func (s *securer) showNodes(v *survey) {
	s.Print(func(table *term.Sheet) {
		table.Row("NODE", "ADDRESS", "KEY", "STATE")
		for _, n := range v.states() {
			table.Row(n.ID, n.Address, n.Key, n.State)
		}
	})
}

// showPlaintext prints the result of v.plaintext, and returns the number of rows.
func (s *securer) showPlaintext(v *survey, within time.Duration) int {
	clients := v.plaintext(within)
	if len(clients) == 0 {
		s.Say("No client uses plaintext.")
		return 0
	}
	s.Print(func(table *term.Sheet) {
		table.Line("Plaintext clients:")
		table.Row("HOST", "CLIENT ID", "NODE", "CONNECTIONS", "SEEN")
		for _, c := range clients {
			seen := "now"
			if c.Connections == 0 {
				seen = (time.Duration(c.GoneMillis) * time.Millisecond).Round(time.Second).String() + " ago"
			}
			table.Row(cmp.Or(c.Host, "(others)"), c.ClientID, c.Node, c.Connections, seen)
		}
	})
	// This program's own connections are listed too: a script that runs it is cut off like any other client.
	if slices.ContainsFunc(clients, func(c plaintextClient) bool { return c.ClientID == command.ClientID }) {
		s.Say("%s is the chronik-server command: your own earlier commands, or a script.\n"+
			"Set CHRONIK_CLIENT_CONFIG to a client file wherever it runs.", command.ClientID)
	}
	return len(clients)
}
