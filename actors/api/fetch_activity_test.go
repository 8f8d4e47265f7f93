package api

import (
	"reflect"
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
	if got := all.describe(clients, 0, hidden); !reflect.DeepEqual(got, absent) {
		t.Errorf("%+v, but %+v without the connection", got, absent)
	}
}

func TestQuotaOfAnotherApplication(t *testing.T) {
	client := admincall.LagClient{ID: "rdkafka"}
	var all fetchActivities
	for _, c := range []struct {
		principal, topic string
		throttledUntil   int64
	}{{"a", "own", 1}, {"a", "own", 0}, {"a", "shared", 1}, {"b", "shared", 0}, {"b", "other", 0}} {
		a := &fetchActivity{client: client, principal: c.principal}
		a.topic.Store(&cluster.Topic{Name: c.topic})
		a.throttledUntil.Store(c.throttledUntil)
		all.add(a)
	}
	got := all.describe([]admincall.LagClient{client}, 1, func(*cluster.Topic) bool { return true })
	if !slices.Equal(got[0].ThrottledIn, []string{"own"}) {
		t.Errorf("%+v", got)
	}
}
