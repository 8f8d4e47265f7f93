package admin

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"chronik/actors/node/traffic"
	"chronik/protocol/config"
	"chronik/wal"
)

const (
	monthSeconds = 30 * 24 * 60 * 60
	gigabyte     = 1e9
	// S3's list prices in dollars for one request. A Head costs as much as a Get.
	putPrice, getPrice = 5e-6, 0.4e-6

	// maxStoreRate is about the bytes per second of a partition that fill Raft's window. Beyond it, appends go directly.
	maxStoreRate     = 25e6
	objectsPerSecond = float64(time.Second / config.TransitInterval)

	topicsPerSaving = 3
)

// bill sums the nodes' samples. All its rates are in bytes per second.
type bill struct {
	nodes []Node
	racks float64
	price float64
	rows  map[topicKind]TrafficRow

	stored, nearby, one, all savingSum
	// missed is what the modes that are set should save, but do not.
	missed     savingSum
	strayRacks []string // in client.racks, but on no node
}

type topicKind struct{ topic, kind string }

// savingSum has the rates that a setting saves by topic, and the monthly dollars of the requests that it adds.
type savingSum struct {
	rates    map[string]float64
	requests float64
}

func (s *savingSum) add(topic string, rate float64) {
	if s.rates == nil {
		s.rates = map[string]float64{}
	}
	if rate > 0 {
		s.rates[topic] += rate
	}
}

// partitionRate is a partition that a node leads, with its rate to each follower, and its rate into the store now.
type partitionRate struct {
	topic                   string
	perFollower, stored     float64
	remote, spare, selected int
}

func newBill(nodes []Node, racks int, price float64) *bill {
	return &bill{nodes: nodes, racks: float64(max(racks, 1)), price: price, rows: map[topicKind]TrafficRow{}}
}

func (b *bill) addNode(s trafficSample) {
	seconds := max(s.after.Monotonic-s.before.Monotonic, 1).Seconds()
	rate := func(from, to int64) float64 { return float64(max(to-from, 0)) / seconds }
	topicsBefore, partitionsBefore := map[int64]traffic.TopicReading{}, map[wal.GroupID]traffic.PartitionReading{}
	for _, t := range s.before.Topics {
		topicsBefore[t.Key] = t
		for _, p := range t.Partitions {
			partitionsBefore[p.Group] = p
		}
	}
	var partitions []partitionRate
	storeRate := 0.0
	for _, t := range s.after.Topics {
		was := topicsBefore[t.Key]
		for kind := range traffic.Store {
			name := kind.String()
			crossed, unknown := rate(was.Crossed[name], t.Crossed[name]), rate(was.Unknown[name], t.Unknown[name])
			b.addRow(topicKind{t.Name, name}, crossed, unknown)
			if kind == traffic.Fetch {
				b.addNearby(t, crossed, unknown, s.after.NearbyReads)
			}
		}
		stored := rate(was.Crossed[traffic.Store.String()], t.Crossed[traffic.Store.String()])
		b.stored.add(t.Name, stored)
		storeRate += stored
		for _, p := range t.Partitions {
			// A partition that the node did not lead before may have bytes of an earlier term.
			if old, led := partitionsBefore[p.Group]; led && p.Remote > 0 {
				partitions = append(partitions, partitionRate{topic: t.Name, remote: p.Remote, spare: p.Spare, selected: p.Selected,
					perFollower: rate(old.Direct+old.Stored, p.Direct+p.Stored) / float64(p.Remote), stored: rate(old.Stored, p.Stored)})
			}
		}
	}
	peers := 0
	for _, n := range b.nodes {
		if n.Rack != "" && n.Rack != s.after.Rack {
			peers++
		}
	}
	b.stored.requests += requestDollars(storeRate, peers)
	b.missed.addMode(partitions, storeRate, peers, func(p partitionRate) int { return p.selected })
	for i := range partitions { // what is set already is no advice
		p := &partitions[i]
		p.stored = max(p.stored, p.perFollower*float64(p.selected))
	}
	for _, rack := range s.after.ClientRacks {
		if !slices.ContainsFunc(b.nodes, func(n Node) bool { return n.Rack == rack }) && !slices.Contains(b.strayRacks, rack) {
			b.strayRacks = append(b.strayRacks, rack)
		}
	}
	b.one.addMode(partitions, storeRate, peers, func(p partitionRate) int { return p.spare })
	b.all.addMode(partitions, storeRate, peers, func(p partitionRate) int { return p.remote })
}

func (b *bill) addRow(key topicKind, crossed, unknown float64) {
	if crossed+unknown > 0 {
		row := b.rows[key]
		row.Crossed += crossed
		row.Unknown += unknown
		b.rows[key] = row
	}
}

// addNearby adds the fetches that a replica in the consumer's rack could serve, if consumers are spread evenly.
func (b *bill) addNearby(t traffic.TopicReading, crossed, unknown float64, alreadyOn bool) {
	followerRacks := min(t.ReplicaRacks, b.racks) - 1
	b.nearby.add(t.Name, unknown*followerRacks/b.racks)
	if !alreadyOn && b.racks > 1 {
		b.nearby.add(t.Name, crossed*followerRacks/(b.racks-1))
	}
}

// addMode adds what one node would save in addition, if the marked followers of all partitions used the store.
func (s *savingSum) addMode(partitions []partitionRate, storeRate float64, peers int, marked func(partitionRate) int) {
	more, total := map[string]float64{}, storeRate
	for _, p := range partitions {
		if p.perFollower >= config.MinTransitRate && p.perFollower <= maxStoreRate {
			rate := max(p.perFollower*float64(marked(p))-p.stored, 0)
			more[p.topic] += rate
			total += rate
		}
	}
	if total < objectsPerSecond*config.MinTransitObject {
		return
	}
	for topic, rate := range more {
		s.add(topic, rate)
	}
	s.requests += requestDollars(total, peers) - requestDollars(storeRate, peers)
}

// requestDollars returns the monthly cost of a node's objects. Each takes a Put, a Head, and at most a Get for each peer.
func requestDollars(rate float64, peers int) float64 {
	objects := max(min(objectsPerSecond, rate/config.MinTransitObject), rate/config.MaxTransitObject)
	return objects * monthSeconds * (putPrice + float64(peers+1)*getPrice)
}

func (b *bill) dollars(rate float64) float64 { return rate * monthSeconds / gigabyte * b.price }

func cents(dollars float64) float64 { return math.Round(dollars*100)/100 + 0 } // adding 0 turns -0 into 0

func (b *bill) priced(key topicKind, r TrafficRow) TrafficRow {
	return TrafficRow{Topic: key.topic, Kind: key.kind, Crossed: math.Round(r.Crossed), Dollars: cents(b.dollars(r.Crossed)),
		Unknown: math.Round(r.Unknown), UnknownDollars: cents(b.dollars(b.probablyCrossed(r.Unknown)))}
}

func (b *bill) probablyCrossed(unknown float64) float64 { return unknown * (b.racks - 1) / b.racks }

func (b *bill) saving(setting string, s savingSum) Saving {
	topics := slices.AppendSeq([]string{}, maps.Keys(s.rates))
	slices.SortFunc(topics, func(x, y string) int { return cmp.Or(cmp.Compare(s.rates[y], s.rates[x]), cmp.Compare(x, y)) })
	rate := 0.0
	for _, topic := range topics {
		rate += s.rates[topic]
	}
	return Saving{Setting: setting, Rate: math.Round(rate), Dollars: cents(b.dollars(rate) - s.requests),
		RequestDollars: cents(s.requests), Topics: topics[:min(len(topics), topicsPerSaving)]}
}

// warnings names the settings that do not have their effect. stored is the rate through the store.
func (b *bill) warnings(stored float64) []string {
	warnings := []string{}
	// A backlog trial can send a quarter of a short sample directly, so warn only above a third.
	if missed := b.saving("", b.missed); missed.Rate > stored/2 {
		warnings = append(warnings, fmt.Sprintf("%.1f MiB/s go directly although %s is set, mostly of %s; if that lasts, `cluster doctor` "+
			"shows why", missed.Rate/(1<<20), config.ObjectStoreReplication, strings.Join(missed.Topics, ", ")))
	}
	if len(b.strayRacks) > 0 {
		warnings = append(warnings, fmt.Sprintf("no node is in the racks %q of %s, so all traffic of their clients counts as crossing; "+
			"check the names", b.strayRacks, config.ClientRacksName))
	}
	return warnings
}

// fill writes the sums into t.
func (b *bill) fill(t *Traffic, top int) {
	var total TrafficRow
	for kind := range traffic.Store {
		var sum TrafficRow
		for key, row := range b.rows {
			if key.kind != kind.String() {
				continue
			}
			sum.Crossed += row.Crossed
			sum.Unknown += row.Unknown
			if key.topic != "" {
				t.Topics = append(t.Topics, b.priced(key, row))
			}
		}
		t.Kinds = append(t.Kinds, b.priced(topicKind{kind: kind.String()}, sum))
		total.Crossed += sum.Crossed
		total.Unknown += sum.Unknown
	}
	t.Total = b.priced(topicKind{kind: "total"}, total)
	weight := func(r TrafficRow) float64 { return r.Crossed + b.probablyCrossed(r.Unknown) }
	slices.SortStableFunc(t.Topics, func(x, y TrafficRow) int {
		return cmp.Or(cmp.Compare(weight(y), weight(x)), cmp.Compare(x.Topic, y.Topic))
	})
	t.OmittedRows = max(len(t.Topics)-top, 0)
	t.Topics = t.Topics[:len(t.Topics)-t.OmittedRows]

	nearby := b.saving(config.ClientRacksName, b.nearby)
	nearby.Estimate = true
	t.Store = b.saving(config.ObjectStoreReplication, b.stored)
	t.Savings = []Saving{nearby, b.saving(config.ObjectStoreReplication+"=one", b.one), b.saving(config.ObjectStoreReplication+"=all", b.all)}
	t.Warnings = b.warnings(t.Store.Rate)
	t.Notes = []string{
		fmt.Sprintf("Dollars are computed, not billed: the last %v, extrapolated to 30 days, at $%v per GB.", t.Interval, b.price),
		fmt.Sprintf("~ marks an estimate, which assumes that clients are spread evenly: %v in %v of the bytes of unknown racks cross. "+
			"client.racks makes a client's rack known.", b.racks-1, b.racks),
		"Savings are for all topics together, after the store's requests at S3's list prices. The two modes are alternatives. " +
			"Internal topics, partitions " +
			"below 16 KiB/s or above 25 MB/s, and nodes that would store less than 2 MiB/s stay direct. Small nodes may " +
			"lack the memory to save all of it.",
	}
}
