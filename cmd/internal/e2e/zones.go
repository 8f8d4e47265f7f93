package e2e

import (
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"
)

// ZonesPrefix is the prefix of a cluster from StartZones in its object store.
const ZonesPrefix = "zones"

// Bucket is an S3 or an Azurite.
type Bucket interface {
	URL(prefix string) string
	Env() []string
}

// StartZones starts three nodes, each in its own rack, with an object store.
func StartZones(t testing.TB, store Bucket, flags ...string) *Cluster {
	t.Helper()
	c := NewCluster(t, 3, slices.Concat(flags, []string{"--object-store", store.URL(ZonesPrefix)})...)
	for _, n := range c.Nodes {
		n.Env = append(store.Env(), "CHRONIK_RACK=zone-"+strconv.Itoa(n.ID))
		n.Launch(t)
	}
	for _, n := range c.Nodes {
		n.WaitLine(t, ReadyLine, 30*time.Second)
	}
	return c
}

// ReplicationMode returns the configs of a topic with a value of object.store.replication.
func ReplicationMode(mode string) map[string]*string {
	return map[string]*string{"object.store.replication": &mode}
}

// LikeCloud gives the store the latency of a cloud's: 200 ms for a PUT, and 80 ms for other requests.
func (p *S3Proxy) LikeCloud() {
	p.Latency.Store(int64(80 * time.Millisecond))
	p.PutLatency.Store(int64(120 * time.Millisecond))
}

// Series returns the values of the series that begin with a name, by the rest of their names. They are summed over nodes.
func Series(t testing.TB, name string, nodes ...*Node) map[string]int64 {
	t.Helper()
	line, sums := regexp.MustCompile(`(?m)^`+regexp.QuoteMeta(name)+`(\S*) (\d+)$`), map[string]int64{}
	for _, n := range nodes {
		text, err := n.Get("/metrics")
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range line.FindAllStringSubmatch(text, -1) {
			if value, _ := strconv.ParseInt(m[2], 10, 64); value > 0 {
				sums[m[1]] += value
			}
		}
	}
	return sums
}

// SeriesTotal returns the sum of Series.
func SeriesTotal(t testing.TB, name string, nodes ...*Node) (total int64) {
	t.Helper()
	for _, value := range Series(t, name, nodes...) {
		total += value
	}
	return total
}
