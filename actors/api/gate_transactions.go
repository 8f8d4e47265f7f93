package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/transaction"
	"chronik/protocol/acl"
	"chronik/protocol/kerror"
)

// mayTransact reports whether the client may write with a transactional id. If not, it answers the call with an error.
func (c *Call) mayTransact(id string) bool {
	return c.grant.Need(writeTransaction, id) ||
		c.deny(transaction.Refuse(c.Request, kerror.TransactionalIDAuthorizationFailed))
}

var initProducerRule = newRule(func(c *Call, req *kmsg.InitProducerIDRequest) bool {
	if req.TransactionalID != nil {
		return c.mayTransact(*req.TransactionalID)
	}
	if c.grant.Has(idempotentWrite, acl.ClusterName) || c.grant.HasAny(writeTopic) {
		return true
	}
	return c.grant.Need(idempotentWrite, acl.ClusterName) || c.deny(transaction.Refuse(req, kerror.ClusterAuthorizationFailed))
}, "without a transactional id: IdempotentWrite, or Write on any topic", writeTransaction, idempotentWrite, writeTopic)

var addPartitionsRule = newRule(guardAddPartitions, "from version 4 on, which is for brokers, only ClusterAction",
	writeTransaction, writeTopic, clusterAction)

// guardAddPartitions authorizes AddPartitionsToTxn. If any partition is denied, none is added.
func guardAddPartitions(c *Call, req *kmsg.AddPartitionsToTxnRequest) bool {
	if req.Version >= 4 {
		return c.grant.Need(clusterAction, acl.ClusterName) || c.deny(clusterDenied.whole(req))
	}
	if !c.mayTransact(req.TransactionalID) {
		return false
	}
	resp := transaction.Refuse(req, kerror.OperationNotAttempted).(*kmsg.AddPartitionsToTxnResponse)
	anyRefused(c.Image(), resp.Topics)
	allowed := true
	for _, t := range resp.Topics {
		if c.grant.Need(writeTopic, t.Topic) {
			continue
		}
		allowed = false
		for i := range t.Partitions {
			t.Partitions[i].ErrorCode = topicDeniedCode
		}
	}
	return allowed || c.deny(resp)
}

var addOffsetsRule = newRule(func(c *Call, req *kmsg.AddOffsetsToTxnRequest) bool {
	return c.mayTransact(req.TransactionalID) &&
		(c.grant.Need(readGroup, req.Group) || c.deny(transaction.Refuse(req, kerror.GroupAuthorizationFailed)))
}, "", writeTransaction, readGroup)

var endTxnRule = newRule(func(c *Call, req *kmsg.EndTxnRequest) bool {
	return c.mayTransact(req.TransactionalID)
}, "", writeTransaction)

var txnCommitRule = newRule(func(c *Call, req *kmsg.TxnOffsetCommitRequest) bool {
	if !c.grant.Need(writeTransaction, req.TransactionalID) {
		return c.deny(bare(kerror.TransactionalIDAuthorizationFailed).each(req))
	}
	return c.mayUseGroup(readGroup, req.Group) && stripCommits(c, &req.Topics, req.Version >= 6,
		func(t *kmsg.TxnOffsetCommitRequestTopic) (string, [16]byte) { return t.Topic, t.TopicID })
}, "", writeTransaction, readGroup, readTopic)

var markersRule = newRule(func(c *Call, req kmsg.Request) bool {
	return c.grant.Has(clusterAction, acl.ClusterName) || c.grant.Need(alterCluster, acl.ClusterName) ||
		c.deny(clusterDenied.each(req))
}, "either", alterCluster, clusterAction)

var describeTxnsRule = newRule(func(c *Call, req *kmsg.DescribeTransactionsRequest) bool {
	amend(c, func(resp *kmsg.DescribeTransactionsResponse) {
		for i := range resp.TransactionStates {
			x := &resp.TransactionStates[i]
			x.Topics = slices.DeleteFunc(x.Topics, func(t kmsg.DescribeTransactionsResponseTransactionStateTopic) bool {
				return !c.grant.SeesTopic(t.Topic)
			})
		}
	})
	return strip(c, &req.TransactionalIDs, bare(kerror.TransactionalIDAuthorizationFailed),
		func(id *string) bool { return c.grant.Need(describeTransaction, *id) })
}, "topics are filtered", describeTransaction, describeTopic)

var listTxnsRule = newRule(func(c *Call, _ kmsg.Request) bool {
	amend(c, func(resp *kmsg.ListTransactionsResponse) {
		resp.TransactionStates = slices.DeleteFunc(resp.TransactionStates,
			func(x kmsg.ListTransactionsResponseTransactionState) bool {
				return !c.grant.Sees(describeTransaction, x.TransactionalID)
			})
	})
	return true
}, "filtered", describeTransaction)
