package api

import (
	"slices"
	"testing"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
)

func TestHiddenFetcherLooksAbsent(t *testing.T) {
	clients := []admincall.LagClient{{ID: "app", Host: "/10.0.0.1"}, {ID: "app", Host: "/10.0.0.2"}}
	hidden := func(*cluster.Topic) bool { return false }
	var all fetchActivities
	absent := all.describe(clients, 0, hidden)
	a := &fetchActivity{client: clients[0]}
	a.topic.Store(&cluster.Topic{Name: "secret"})
	all.add(a)
	if got := all.describe(clients, 0, hidden); !slices.Equal(got, absent) {
		t.Errorf("%+v, but %+v without the connection", got, absent)
	}
}
