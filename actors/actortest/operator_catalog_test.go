//go:build e2e

package actortest

import (
	"net/http"
	"time"

	"chronik/actors/env"
	"chronik/actors/message"
	"chronik/actors/node/health"
)

// useCatalog gives a site the outside catalog, and fails the run if it changes an entry without the right to.
// The catalog itself checks that no drop purges.
func (o *operator) useCatalog(s *site) {
	exchange := func(r *http.Request) (env.HTTPResponse, error) {
		o.counts["catalog "+r.Method]++
		if r.Method != http.MethodGet && (s.paused || s.fenced) {
			s.c.Fail("a copy changes the outside catalog (paused: %v, fenced: %v): %s %s", s.paused, s.fenced, r.Method, r.URL)
		}
		return o.outside.Exchange(r)
	}
	for _, n := range s.c.Nodes {
		n.Settings.Kafka["iceberg.catalog.uri"], n.Exchange = "http://catalog.invalid", exchange
	}
}

func (s *site) publishTables() {
	s.paused = false
	s.Await("the end of the pause", func() bool {
		s.RunningBroker().ask(s.t, message.CmdPublishTables, message.PublishTables{Store: s.url()})
		return !s.Newest().PublishingPaused(s.url())
	})
}

// runOnCopiedStore is a drill with copies of the disks and of the store, in which the operator forgets to remove the catalog.
func (o *operator) runOnCopiedStore() bool {
	o.copyDisks()
	o.owner().CopyObjects("")
	s := o.startSnapshot(CopiedStoreURL)
	s.protected = false
	if s.HasCondition(health.PrefixFenced) {
		s.AlterFence(message.FenceTakeOver)
	}
	o.write(s)
	s.c.RunFor(2 * time.Second)
	o.stop(s)
	delete(o.stores.stores, CopiedStoreURL)
	return true
}
