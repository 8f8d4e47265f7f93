package cluster

import (
	"errors"
	"fmt"
	"testing"
)

func TestSessions(t *testing.T) {
	var all Sessions
	change := func(c SessionChange, want int) {
		t.Helper()
		entries, err := all.Decide(c)
		all = all.With(entries)
		if err != nil || len(all) != want {
			t.Fatalf("%+v: %d sessions, want %d; error %v", c, len(all), want, err)
		}
	}
	for i := range MaxUserSessions + 1 {
		change(SessionChange{ID: fmt.Sprint("b", i), Begin: &Session{User: "busy", Expiry: int64(10 + i)}},
			min(i+1, MaxUserSessions))
	}
	if _, kept := all["b0"]; kept {
		t.Fatal("the idlest session has stayed")
	}
	for i := MaxUserSessions; i < MaxSessions; i++ {
		change(SessionChange{ID: fmt.Sprint(i), Begin: &Session{User: fmt.Sprint(i), Expiry: 100}}, i+1)
	}
	if _, err := all.Decide(SessionChange{ID: "x", Begin: &Session{User: "x"}}); !errors.Is(err, ErrTooManySessions) {
		t.Fatalf("a full table: %v", err)
	}
	change(SessionChange{Node: 2, Now: 1000}, MaxSessions)
	if got, err := all.Decide(SessionChange{Node: 2, Now: 1000, ID: "x", Begin: &Session{User: "x"}}); err != nil || len(got) != 2 {
		t.Fatalf("a login at another node must replace one expired session: %v, %v", got, err)
	}
	change(SessionChange{ID: "b1", End: true}, MaxSessions-1)
	change(SessionChange{ID: "b1", Extend: 200}, MaxSessions-1)
	change(SessionChange{EndUser: "busy"}, MaxSessions-MaxUserSessions)
	change(SessionChange{ID: "50", Extend: 200}, MaxSessions-MaxUserSessions)
	change(SessionChange{Now: 100, ID: "51", Extend: 200}, 1)
}

func TestCatalogSessionsCountApart(t *testing.T) {
	all := Sessions{CatalogSession + "1": {User: "u", Expiry: 1}}
	for i := range MaxUserSessions + 1 {
		entries, _ := all.Decide(SessionChange{ID: fmt.Sprint(i), Begin: &Session{User: "u", Expiry: 2}})
		all = all.With(entries)
	}
	if _, kept := all[CatalogSession+"1"]; !kept || len(all) != MaxUserSessions+1 {
		t.Fatal(all)
	}
}
