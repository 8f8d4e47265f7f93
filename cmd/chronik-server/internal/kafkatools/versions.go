package kafkatools

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/version"
)

// internalAPIs are those of Kafka's controllers, which its tool lists only if the broker has them.
var internalAPIs = []int16{4, 5, 6, 7, 52, 53, 54, 56, 58, 59, 62, 63, 67, 70, 73, 82}

// javaNames respells the names of package kmsg.
var javaNames = strings.NewReplacer("SASL", "Sasl", "ID", "Id", "ACL", "Acl", "SCRAM", "Scram",
	"PartitionAssignments", "PartitionReassignments")

// apiVersions implements kafka-broker-api-versions. Health checks run it, so it fails at once if no broker is
// reachable, and succeeds if any broker answers.
func apiVersions(r *run) error {
	if err := r.connect("admin-1", 0); err != nil {
		return err
	}
	return r.step(func(ctx context.Context) error {
		nodes, err := kadm.NewClient(r.kafka).ListBrokers(ctx)
		for _, n := range nodes {
			r.printf("%s:%d (id: %d rack: %s isFenced: false) -> %s\n", term.Printable(n.Host), n.Port, n.NodeID,
				term.Printable(*cmp.Or(n.Rack, new("null"))), versionsOf(ctx, r.kafka.Broker(int(n.NodeID))))
		}
		return err
	})
}

func versionsOf(ctx context.Context, node kmsg.Requestor) string {
	ctx, cancel := context.WithTimeout(ctx, admin.NodeTimeout)
	defer cancel()
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "chronik", version.Number
	resp, err := req.RequestWith(ctx, node)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return "ERROR: " + term.Printable(err.Error())
	}
	var lines []string
	for key := range int16(kmsg.MaxKey + 1) {
		versions := "UNSUPPORTED"
		if i := slices.IndexFunc(resp.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == key }); i >= 0 {
			k := resp.ApiKeys[i]
			versions = fmt.Sprintf("%d [usable: %[1]d]", k.MaxVersion)
			if k.MinVersion < k.MaxVersion {
				versions = fmt.Sprintf("%d to %s", k.MinVersion, versions)
			}
		} else if slices.Contains(internalAPIs, key) {
			continue
		}
		lines = append(lines, fmt.Sprintf("\t%s(%d): %s", javaNames.Replace(kmsg.NameForKey(key)), key, versions))
	}
	return "(\n" + strings.Join(lines, ",\n") + "\n)"
}
