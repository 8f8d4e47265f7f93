package racktraffic

import (
	"strconv"
	"testing"
)

func TestCountersAreBounded(t *testing.T) {
	c := &Counters{Rack: "a"}
	for i := range 3 * maxRoutes {
		c.To(Client, strconv.Itoa(i)).Add(1)
	}
	var total int64
	for _, n := range c.All() {
		total += n.Bytes
	}
	if len(c.All()) != maxRoutes+1 || total != 3*maxRoutes {
		t.Errorf("%d counters have %d bytes", len(c.All()), total)
	}
}

func TestNodeWithoutRackCountsNothing(t *testing.T) {
	c := &Counters{}
	c.FromClients("a").Add(1)
	if all := c.All(); len(all) != 0 {
		t.Error(all)
	}
}
