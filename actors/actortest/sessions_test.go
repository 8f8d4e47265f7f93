//go:build e2e

package actortest

import (
	"maps"
	"slices"
	"testing"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/message"
)

// TestConsoleSessions: logins and logouts outlast crashes, reach a node that was down, and withstand a wrong clock.
func TestConsoleSessions(t *testing.T) {
	w := startRegistry(t, 3)
	expect := func(ids ...string) {
		t.Helper()
		w.Await("the sessions on every node", func() bool {
			return !slices.ContainsFunc(w.c.Nodes, func(n *Node) bool {
				return n.Alive() && !slices.Equal(slices.Sorted(maps.Keys(n.View().Image().Sessions)), ids)
			})
		})
	}
	logIn := func(n *Node, user string, ahead time.Duration) {
		now := Epoch.Add(w.c.Now + ahead)
		n.ask(t, message.CmdAlterSessions, cluster.SessionChange{Node: n.Handle.Node.Self(), Now: now.UnixMilli(), ID: user,
			Begin: &cluster.Session{User: user, Key: []byte(user), Expiry: now.Add(time.Hour).UnixMilli()}})
	}
	logIn(w.c.Nodes[0], "ann", 0)
	expect("ann")
	for i, down := range w.c.Nodes { // one of them leads
		logIn(down, "bob", 0)
		expect("ann", "bob")
		down.Crash()
		w.c.RunFor(3 * time.Second)
		w.c.Nodes[(i+1)%3].ask(t, message.CmdAlterSessions, cluster.SessionChange{ID: "bob", End: true})
		expect("ann")
		down.Start()
		w.c.RunFor(3 * time.Second)
		expect("ann")
	}
	logIn(w.c.Nodes[1], "cat", 24*time.Hour)
	expect("ann", "cat")
	w.RestartAll()
	w.c.RunFor(3 * time.Second)
	expect("ann", "cat")
	logIn(w.c.Nodes[0], "dan", 2*time.Hour)
	expect("cat", "dan")
}
