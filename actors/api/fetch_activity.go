package api

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
)

// throttledLately is how long after its last pause a client still counts as throttled.
const throttledLately = 30 * time.Second

// fetchActivity records when a connection last fetched, for `group why`. Only the connection writes it, and a fetch
// takes no lock. Times are monotonic.
type fetchActivity struct {
	client         admincall.LagClient
	principal      string
	at             atomic.Int64
	throttledUntil atomic.Int64 // 0: never throttled
	readCommitted  atomic.Bool
	topic          atomic.Pointer[cluster.Topic] // one that it has fetched lately; it decides who may see the activity
}

// fetchActivities has an entry for each open connection that has fetched, by client id.
type fetchActivities struct {
	mu   sync.Mutex
	byID map[string]map[*fetchActivity]struct{}
}

// noteFetch records a Fetch or ShareFetch. topic may be nil.
func (c *Call) noteFetch(topic *cluster.Topic, readCommitted bool) {
	a := c.Client.fetching
	if a == nil || a.client.ID != c.Header.ClientID {
		all := &c.Client.Shared.fetching
		all.remove(a)
		a = &fetchActivity{client: admincall.LagClient{ID: c.Header.ClientID, Host: c.Client.Host},
			principal: c.Client.Principal}
		c.Client.fetching = a
		defer all.add(a)
	}
	a.at.Store(int64(c.Monotonic()))
	if a.readCommitted.Load() != readCommitted {
		a.readCommitted.Store(readCommitted)
	}
	if topic != nil && a.topic.Load() != topic {
		a.topic.Store(topic)
	}
}

// noteThrottled records that a quota pauses a connection after a fetch.
func (c *Call) noteThrottled(pause time.Duration) {
	if a := c.Client.fetching; pause > 0 && a != nil {
		a.throttledUntil.Store(int64(c.Monotonic() + pause))
	}
}

func (all *fetchActivities) add(a *fetchActivity) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.byID == nil {
		all.byID = map[string]map[*fetchActivity]struct{}{}
	}
	if all.byID[a.client.ID] == nil {
		all.byID[a.client.ID] = map[*fetchActivity]struct{}{}
	}
	all.byID[a.client.ID][a] = struct{}{}
}

func (all *fetchActivities) remove(a *fetchActivity) {
	if a == nil {
		return
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	delete(all.byID[a.client.ID], a)
	if len(all.byID[a.client.ID]) == 0 {
		delete(all.byID, a.client.ID)
	}
}

func (all *fetchActivities) of(id string) (found []*fetchActivity) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for a := range all.byID[id] {
		found = append(found, a)
	}
	return found
}

// describe sums up the visible connections of clients; a hidden one is like an absent one. It omits a client whose id has
// fetched only from other hosts, since a client may reach each node from another address.
func (all *fetchActivities) describe(clients []admincall.LagClient, now time.Duration,
	visible func(*cluster.Topic) bool) (out []admincall.Fetcher) {
	seen := map[string]bool{}  // by id: whether any host has fetched
	shown := map[string]bool{} // topics; a connection may move on to a hidden one meanwhile
	found := map[admincall.LagClient]admincall.Fetcher{}
	for _, client := range clients {
		if _, done := seen[client.ID]; done {
			continue
		}
		connections := slices.DeleteFunc(all.of(client.ID), func(a *fetchActivity) bool {
			t := a.topic.Load()
			if t == nil || !visible(t) {
				return true
			}
			shown[t.Name] = true
			return false
		})
		seen[client.ID] = len(connections) > 0
		for _, a := range connections {
			f, known := found[a.client]
			if idle := max(now-time.Duration(a.at.Load()), 0).Milliseconds(); !known || idle < f.IdleMs {
				f.LagClient, f.IdleMs = a.client, idle
			}
			f.ReadCommitted = f.ReadCommitted || a.readCommitted.Load()
			found[a.client] = f
		}
		for client, topics := range throttledTopics(connections, now) {
			f := found[client]
			f.ThrottledIn = slices.DeleteFunc(topics, func(name string) bool { return !shown[name] })
			found[client] = f
		}
	}
	answered := map[admincall.LagClient]bool{} // a client may be named twice
	for _, client := range clients {
		switch f, known := found[client]; {
		case answered[client]:
		case known:
			out = append(out, f)
		case !seen[client.ID]:
			out = append(out, admincall.Fetcher{LagClient: client, IdleMs: -1})
		}
		answered[client] = true
	}
	return out
}

// throttledTopics returns each client's Fetcher.ThrottledIn. All connections have a topic.
func throttledTopics(connections []*fetchActivity, now time.Duration) map[admincall.LagClient][]string {
	type reader struct {
		client admincall.LagClient
		topic  string
	}
	principals := map[reader]map[string]bool{} // whether each is throttled
	for _, a := range connections {
		r := reader{a.client, a.topic.Load().Name}
		if principals[r] == nil {
			principals[r] = map[string]bool{}
		}
		until := time.Duration(a.throttledUntil.Load())
		throttled := until != 0 && now-until < throttledLately
		principals[r][a.principal] = principals[r][a.principal] || throttled
	}
	out := map[admincall.LagClient][]string{}
	for r, throttled := range principals {
		if !slices.Contains(slices.Collect(maps.Values(throttled)), false) {
			out[r.client] = append(out[r.client], r.topic)
		}
	}
	for _, topics := range out {
		slices.Sort(topics)
	}
	return out
}
