package admin

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/actors/node/health"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

// Report returns what a node reports to the doctor, with the reports of the dedicated controllers.
func (svc *NodeService) Report(ctx context.Context, node int32) (health.Report, error) {
	return extension.Do(ctx, svc.client.kafka.Broker(int(node)), admincall.Health, extension.None{})
}

// EnforcesACLs reports whether a node has an authorizer, which is a setting of each node.
func (svc *NodeService) EnforcesACLs(ctx context.Context, node int32) (bool, error) {
	req := &kmsg.DescribeACLsRequest{ResourceType: kmsg.ACLResourceTypeCluster, ResourceName: new(acl.ClusterName),
		ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Operation: kmsg.ACLOperationAlter,
		PermissionType: kmsg.ACLPermissionTypeDeny}
	resp, err := req.RequestWith(ctx, svc.client.toNode(node))
	if err != nil {
		return false, err
	}
	err = responseError(resp.ErrorCode, resp.ErrorMessage)
	if errors.Is(err, kerr.SecurityDisabled) {
		return false, nil
	}
	return err == nil, err
}
