package restorepoint

import (
	"context"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/objectstore"
	"chronik/protocol/config"
)

// TopicRequest asks for a copy of a topic from a restore point.
type TopicRequest struct {
	Name, As string
	At       time.Time // zero: no limit
	Point    string    // "": any
	Nodes    int       // number of brokers
	Image    *cluster.Image
	Broker   *config.Broker
	Now      time.Time
	Known    History // cached manifests
	// Configs replace those of the point. Partial restores what is intact, instead of failing.
	Configs map[string]string
	Partial bool
	// Quick checks only that the objects exist, so that the records are not downloaded twice. Partial overrides it.
	Quick bool
	// Progress is called with the number of bytes verified so far.
	Progress func(done, total int64)
}

// TopicPlan is how a topic is restored.
type TopicPlan struct {
	Create *message.CreateTopic
	Point  *Manifest
	// Lifted holds the old values of the retention limits that were disabled because they would have deleted restored records.
	Lifted  map[string]string
	Missing []string
}

// TopicPlanner plans the restore of one topic. Package restore implements it, and package backup calls it.
type TopicPlanner func(context.Context, *objectstore.Client, *TopicRequest) (*TopicPlan, error)
