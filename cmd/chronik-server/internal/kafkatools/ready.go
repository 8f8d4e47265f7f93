package kafkatools

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/term"
)

var readyOptions = []option{
	{"bootstrap-server b bootstrap_broker_list bootstrap-servers", one, serverOption.usage},
	{"command-config c config", one, configOption.usage},
	{"security-protocol s", one, "no effect; set security.protocol in the file"},
}

// kafkaReady implements `cub kafka-ready` of Confluent's images, which waits for a number of brokers.
func kafkaReady(r *run) error {
	brokers := int(r.integer("BROKERS", r.positionals[1], 0, math.MaxInt32))
	r.timeout = time.Duration(r.integer("SECONDS", r.positionals[2], 1, math.MaxInt32)) * time.Second
	return r.step(func(ctx context.Context) error {
		if err := r.connect(adminClientID, r.timeout); err != nil {
			return err
		}
		found := 0
		err := admin.Retry(ctx, retryInterval, func() (bool, error) {
			m, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(ctx, r.kafka)
			if err == nil {
				found = len(m.Brokers)
			}
			return found < brokers, err
		})
		if found < brokers {
			return fmt.Errorf("found %d of %d brokers: %w", found, brokers, cmp.Or(err, ctx.Err()))
		}
		return nil
	})
}

var clusterOptions = []option{
	{"bootstrap-server b", one, serverOption.usage},
	{"bootstrap-controller C", one, controllerOption.usage},
	{"command-config c config", one, configOption.usage},
	{"include-fenced-brokers", none, "list-endpoints: also list brokers that are down"},
}

func cluster(r *run) error {
	if r.positionals[0] == "list-endpoints" {
		return listEndpoints(r)
	}
	const line = "Cluster ID: %s\n"
	if r.has(controllerOption.names) {
		q, err := askController(r)
		if err == nil {
			r.printf(line, q.ClusterID)
		}
		return err
	}
	return r.connectAndRun(func(ctx context.Context) error {
		id, err := awaitClusterID(ctx, r)
		if err == nil {
			r.printf(line, id)
		}
		return err
	})
}

func awaitClusterID(ctx context.Context, r *run) (id string, err error) {
	err = admin.Retry(ctx, retryInterval, func() (bool, error) {
		ids, errs := r.admin.SeedClusters(ctx)
		id = term.Printable(cmp.Or(ids...))
		if id == "" {
			return true, cmp.Or(append(errs, message("the cluster has not formed yet"))...)
		}
		return false, nil
	})
	return id, err
}
