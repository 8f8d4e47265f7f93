package broker

import (
	"fmt"
	"strings"
	"time"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
)

// clocks derives the cluster's time from the clocks of this node and its connected peers.
type clocks struct {
	node   *actors.Node
	peers  *peers
	absent *absences

	time cluster.Time
}

func (c *clocks) heard(m *message.PeerClock) {
	if p := c.peers.connected(m.Node); p != nil {
		p.clock = &m.ClockReading
		c.update()
	}
}

// update recomputes and publishes the cluster's time, and reports clock skew.
func (c *clocks) update() {
	im, own := c.node.View.Image(), c.node.ReadClock()
	readings := []cluster.ClockReading{own}
	var differing []string
	for _, p := range c.peers.sorted() {
		if p.clock == nil || !p.memberOf(im) {
			continue
		}
		readings = append(readings, *p.clock)
		if skew := describeSkew(own.Wall - p.clock.Wall); skew != "" {
			differing = append(differing, fmt.Sprintf("%s node %d", skew, p.id))
		}
	}
	// A cluster of several nodes needs at least two clocks to confirm the time, however many members are excused.
	members := max(c.absent.expected(im), min(len(im.Nodes), 2), len(readings))
	if !im.AtLeast(cluster.Level5) { // older releases send no clock readings
		members = len(readings)
	}
	if members == 1 {
		c.time = cluster.Time{Estimate: own.Wall, Confirmed: true, Agreed: true}
		c.node.SetTime(nil)
	} else {
		c.time = c.time.Next(readings, members)
		c.node.SetTime(new(c.time))
	}
	c.report(describeSkew(own.Wall-c.time.Estimate), differing)
}

// describeSkew describes a difference in milliseconds, or returns "" if it is harmless.
func describeSkew(ms int64) string {
	switch d := time.UnixMilli(ms).Sub(time.UnixMilli(0)); { // Sub saturates
	case d >= cluster.MaxSkew:
		return d.Round(time.Second).String() + " ahead of"
	case d <= -cluster.MaxSkew:
		return d.Abs().Round(time.Second).String() + " behind"
	}
	return ""
}

func (c *clocks) report(skew string, differing []string) {
	var problem string
	switch {
	case c.time.Agreed && skew != "":
		problem = "the clock is " + skew + " the majority, whose time applies to expiry"
	case !c.time.Agreed && len(differing) > 0:
		problem = "the clock is " + strings.Join(differing, ", ") +
			", and no majority agrees; retention uses the earlier time, and compaction pauses"
	default:
		c.node.Health.Conditions.Clear(health.ClockSkewed, "")
		return
	}
	condition := health.Condition{Problem: problem}.Advise("%s", remedy.SyncClock.With(fmt.Sprint(c.node.View.NodeID)))
	if c.node.Health.Conditions.Raise(health.ClockSkewed, condition) {
		c.node.Env.Log.Warn("clock differs from other nodes", "detail", problem)
	}
}
