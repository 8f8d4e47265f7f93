package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// brokerAPIs are sent only by Kafka's brokers and controllers, though some releases advertise them to clients.
var brokerAPIs = []kmsg.Key{kmsg.LeaderAndISR, kmsg.StopReplica, kmsg.UpdateMetadata, kmsg.ControlledShutdown, kmsg.Vote,
	kmsg.BeginQuorumEpoch, kmsg.EndQuorumEpoch, kmsg.AlterPartition, kmsg.Envelope, kmsg.FetchSnapshot, kmsg.BrokerRegistration,
	kmsg.BrokerHeartbeat, kmsg.AllocateProducerIDs, kmsg.ControllerRegistration, kmsg.AssignReplicasToDirs, kmsg.UpdateRaftVoter}

// apiRanges maps each API to the range of versions that a cluster accepts.
type apiRanges map[kmsg.Key]kmsg.ApiVersionsResponseApiKey

func (svc *LinkService) apiRanges(ctx context.Context) (apiRanges, error) {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "chronik-server", "1"
	resp, err := req.RequestWith(ctx, svc.client.kafka)
	if err != nil {
		return nil, err
	}
	ranges := apiRanges{}
	for _, k := range resp.ApiKeys {
		ranges[kmsg.Key(k.ApiKey)] = k
	}
	// Brokers that have dropped the old message formats still advertise Produce 0 to 2, for librdkafka's sake.
	if produce := ranges[kmsg.Produce]; ranges[kmsg.Fetch].MinVersion >= 4 {
		produce.MinVersion = max(produce.MinVersion, 3)
		ranges[kmsg.Produce] = produce
	}
	return ranges, kerr.ErrorForCode(resp.ErrorCode)
}

func (s *survey) checkAPIs(ctx context.Context) error {
	theirs, err := s.source.Links.apiRanges(ctx)
	if err != nil {
		return err
	}
	ours, err := s.here.Links.apiRanges(ctx)
	if err == nil {
		s.compareAPIs(theirs, ours)
	}
	return err
}

func (k *LinkCheck) compareAPIs(theirs, ours apiRanges) {
	for _, key := range slices.Sorted(maps.Keys(theirs)) {
		offered := theirs[key]
		served, ok := ours[key]
		if !ok {
			if !slices.Contains(brokerAPIs, key) {
				k.Add(Warning, "APIs that only the source has", "replace the tools and clients that use them", apiName(key))
			}
			continue
		}
		if offered.MinVersion < served.MinVersion {
			k.Add(Warning, "old API versions that only the source accepts",
				"upgrade the clients that use them, as for Kafka 4; the source's metric RequestsPerSec counts each version",
				versionsText(key, offered.MinVersion, min(offered.MaxVersion, served.MinVersion-1)))
		}
		if offered.MaxVersion > served.MaxVersion {
			k.Add(Warning, "new API versions that only the source accepts",
				"clients fall back to older ones; test those that use the source's latest features, or upgrade this cluster",
				versionsText(key, max(offered.MinVersion, served.MaxVersion+1), offered.MaxVersion))
		}
	}
}

func apiName(key kmsg.Key) string {
	if kmsg.RequestForKey(key.Int16()) == nil {
		return fmt.Sprint("API key ", key.Int16())
	}
	return key.Name()
}

func versionsText(key kmsg.Key, first, last int16) string {
	if first == last {
		return fmt.Sprint(apiName(key), " ", first)
	}
	return fmt.Sprintf("%s %d to %d", apiName(key), first, last)
}
