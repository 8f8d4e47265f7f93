package admin

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
)

// RaiseLevel finalizes a feature level. It retries a refusal, since a node that has just started may not have registered its
// new version yet.
func (svc *ClusterService) RaiseLevel(ctx context.Context, to cluster.FeatureLevel, dryRun bool) error {
	update := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	update.Feature = cluster.ChronikVersion
	update.MaxVersionLevel = int16(to)
	update.UpgradeType = 1
	return Retry(ctx, retryInterval, func() (bool, error) {
		req := kmsg.NewPtrUpdateFeaturesRequest()
		req.TimeoutMillis, req.ValidateOnly = int32(RequestTimeout/time.Millisecond), dryRun
		req.FeatureUpdates = append(req.FeatureUpdates, update)
		resp, err := req.RequestWith(ctx, svc.client.kafka)
		if err == nil {
			err = responseError(resp.ErrorCode, resp.ErrorMessage)
		}
		if err != nil {
			err = fmt.Errorf("raising the feature level to %d: %w", to, err)
		}
		return resp != nil && resp.ErrorCode == kerr.InvalidUpdateVersion.Code, err
	})
}

// RequireLevel fails if a Chronik cluster is below a level. feature is as for cluster.Image.Require.
func (svc *ClusterService) RequireLevel(ctx context.Context, level cluster.FeatureLevel, feature string) error {
	resp, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, svc.client.kafka)
	if err != nil {
		return fmt.Errorf("cannot read the cluster's feature level: %w", err)
	}
	for _, f := range resp.FinalizedFeatures {
		if have := cluster.FeatureLevel(f.MaxVersionLevel); f.Name == cluster.ChronikVersion && have < level {
			return &cluster.LevelError{Feature: feature, Need: level, Have: have}
		}
	}
	return nil
}
