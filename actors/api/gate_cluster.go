package api

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/access/gate"
	"chronik/protocol/acl"
	"chronik/protocol/kerror"
)

// The permissions that rules name.
var (
	readTopic            = gate.On(acl.Topic, acl.Read)
	writeTopic           = gate.On(acl.Topic, acl.Write)
	createTopic          = gate.On(acl.Topic, acl.Create)
	deleteTopic          = gate.On(acl.Topic, acl.Delete)
	alterTopic           = gate.On(acl.Topic, acl.Alter)
	describeTopic        = gate.On(acl.Topic, acl.Describe)
	describeTopicConfigs = gate.On(acl.Topic, acl.DescribeConfigs)

	readGroup     = gate.On(acl.Group, acl.Read)
	deleteGroup   = gate.On(acl.Group, acl.Delete)
	describeGroup = gate.On(acl.Group, acl.Describe)

	writeTransaction    = gate.On(acl.TransactionalID, acl.Write)
	describeTransaction = gate.On(acl.TransactionalID, acl.Describe)

	createInCluster        = gate.On(acl.Cluster, acl.Create)
	deleteInCluster        = gate.On(acl.Cluster, acl.Delete)
	alterCluster           = gate.On(acl.Cluster, acl.Alter)
	seeCluster             = gate.On(acl.Cluster, acl.Describe)
	clusterAction          = gate.On(acl.Cluster, acl.ClusterAction)
	idempotentWrite        = gate.On(acl.Cluster, acl.IdempotentWrite)
	describeClusterConfigs = gate.On(acl.Cluster, acl.DescribeConfigs)
	alterClusterConfigs    = gate.On(acl.Cluster, acl.AlterConfigs)
)

// newRule returns a rule whose guard gets the request.
func newRule[R kmsg.Request](guard func(*Call, R) bool, note string, needs ...gate.Permission) *rule {
	return &rule{needs, note, func(c *Call) bool { return guard(c, c.Request.(R)) }}
}

var (
	// beforeLogin is the rule of the APIs that a client needs to log in. They are served even from stale ACLs.
	beforeLogin = &rule{guard: func(*Call) bool { return true }}
	// anyClient is the rule of the other APIs that need no permission.
	anyClient = &rule{guard: func(*Call) bool { return true }}
)

var clusterDenied = withMessage(kerror.ClusterAuthorizationFailed)

// onCluster returns the rule of an API that needs one permission on the cluster.
func onCluster(p gate.Permission, refusal func(kmsg.Request) kmsg.Response) *rule {
	return newRule(func(c *Call, req kmsg.Request) bool {
		return c.grant.Need(p, acl.ClusterName) || c.deny(refusal(req))
	}, "", p)
}

var (
	adminRule      = onCluster(alterCluster, clusterDenied.whole)
	shareStateRule = onCluster(clusterAction, clusterDenied.each)
)

// refuseUsers is the refusal of DescribeUserScramCredentials. Apache Kafka adds a nameless result for each user.
func refuseUsers(req kmsg.Request) kmsg.Response {
	resp := &kmsg.DescribeUserSCRAMCredentialsResponse{ErrorCode: int16(clusterDenied.code)}
	for range req.(*kmsg.DescribeUserSCRAMCredentialsRequest).Users {
		resp.Results = append(resp.Results, kmsg.DescribeUserSCRAMCredentialsResponseResult{ErrorCode: resp.ErrorCode})
	}
	return resp
}

// refuseUserChanges is the refusal of AlterUserScramCredentials, which has one result for each user.
func refuseUserChanges(request kmsg.Request) kmsg.Response {
	req, users := request.(*kmsg.AlterUserSCRAMCredentialsRequest), map[string]bool{}
	for _, x := range req.Deletions {
		users[x.Name] = true
	}
	for _, x := range req.Upsertions {
		users[x.Name] = true
	}
	resp := kmsg.NewPtrAlterUserSCRAMCredentialsResponse()
	for _, user := range slices.Sorted(maps.Keys(users)) {
		resp.Results = append(resp.Results, kmsg.AlterUserSCRAMCredentialsResponseResult{User: user,
			ErrorCode: int16(clusterDenied.code), ErrorMessage: clusterDenied.text})
	}
	return resp
}

var describeClusterRule = newRule(func(c *Call, _ kmsg.Request) bool {
	amend(c, func(resp *kmsg.DescribeClusterResponse) { c.clusterOperations(&resp.ClusterAuthorizedOperations) })
	return true
}, "only for the authorized operations", seeCluster)

func (c *Call) clusterOperations(field *int32) {
	c.grant.AuthorizedOperations(field, acl.Cluster, acl.ClusterName)
	if *field > 0 && !c.grant.Has(seeCluster, acl.ClusterName) {
		*field = 0
	}
}

// refuseLogDirs is the refusal of AlterReplicaLogDirs, whose request has its topics inside directories.
func refuseLogDirs(req kmsg.Request) kmsg.Response {
	resp := kmsg.NewPtrAlterReplicaLogDirsResponse()
	for _, dir := range req.(*kmsg.AlterReplicaLogDirsRequest).Dirs {
		for _, t := range dir.Topics {
			x := kmsg.AlterReplicaLogDirsResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				x.Partitions = append(x.Partitions,
					kmsg.AlterReplicaLogDirsResponseTopicPartition{Partition: p, ErrorCode: int16(clusterDenied.code)})
			}
			resp.Topics = append(resp.Topics, x)
		}
	}
	return resp
}

// configOwners lists the ACL resource types that govern configs, with their authorization error codes.
var configOwners = []struct {
	resource acl.ResourceType
	code     kerror.Code
}{
	{acl.Topic, kerror.TopicAuthorizationFailed}, {acl.Group, kerror.GroupAuthorizationFailed},
	{acl.Cluster, kerror.ClusterAuthorizationFailed},
}

// configsRule returns the rule of an API whose resources have configs. Those of brokers, loggers and client
// metrics belong to the cluster.
func configsRule[R kmsg.Request, T any](op acl.Operation, resources func(R) *[]T,
	identify func(*T) (kmsg.ConfigResourceType, string),
) *rule {
	return newRule(func(c *Call, req R) bool {
		for _, owner := range configOwners {
			allowed := func(r *T) bool {
				t := acl.Cluster
				kind, name := identify(r)
				switch kind {
				case kmsg.ConfigResourceTypeTopic:
					t = acl.Topic
				case kmsg.ConfigResourceTypeGroupConfig:
					t = acl.Group
				default:
					name = acl.ClusterName
				}
				return t != owner.resource || c.grant.Need(gate.On(t, op), name)
			}
			if !strip(c, resources(req), withMessage(owner.code), allowed) {
				return false
			}
		}
		return true
	}, "by the type of each resource; brokers, loggers and client metrics belong to the cluster",
		gate.On(acl.Topic, op), gate.On(acl.Group, op), gate.On(acl.Cluster, op))
}

var (
	describeConfigsRule = configsRule(acl.DescribeConfigs,
		func(r *kmsg.DescribeConfigsRequest) *[]kmsg.DescribeConfigsRequestResource { return &r.Resources },
		func(r *kmsg.DescribeConfigsRequestResource) (kmsg.ConfigResourceType, string) {
			return r.ResourceType, r.ResourceName
		})
	alterConfigsRule = withSubjects(configsRule(acl.AlterConfigs,
		func(r *kmsg.AlterConfigsRequest) *[]kmsg.AlterConfigsRequestResource { return &r.Resources },
		func(r *kmsg.AlterConfigsRequestResource) (kmsg.ConfigResourceType, string) {
			return r.ResourceType, r.ResourceName
		}), guardAlteredSubjects)
	incrementalConfigsRule = withSubjects(configsRule(acl.AlterConfigs,
		func(r *kmsg.IncrementalAlterConfigsRequest) *[]kmsg.IncrementalAlterConfigsRequestResource {
			return &r.Resources
		},
		func(r *kmsg.IncrementalAlterConfigsRequestResource) (kmsg.ConfigResourceType, string) {
			return r.ResourceType, r.ResourceName
		}), guardIncrementalSubjects)
)
