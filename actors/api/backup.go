package api

import (
	"cmp"
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/message"
	"chronik/protocol"
	"chronik/protocol/acl"
	"chronik/protocol/kerror"
)

const maxBackupRequest = 4 << 10

// reassignRule is the rule of AlterPartitionReassignments, which also carries the backup commands.
var reassignRule = newRule(func(c *Call, req kmsg.Request) bool {
	return c.need(alterCluster, acl.ClusterName) || c.deny(clusterDenied.everywhere(req))
}, "either Create only for `backup restore-topic`", alterCluster, createTopic, createInCluster)

// listBackup answers a backup command that needs Describe on the cluster, and reports whether it was one.
func (c *Call) listBackup(req *kmsg.ListPartitionReassignmentsRequest) bool {
	resp := kmsg.NewPtrListPartitionReassignmentsResponse()
	return c.backup(&req.UnknownTags, false, func(code kerror.Code, text string, answer []byte) {
		resp.ErrorCode, resp.ErrorMessage = int16(code), nullable(text)
		resp.UnknownTags.Set(message.BackupTag, answer)
		c.Reply(resp)
	})
}

// alterBackup is listBackup for the commands that need Alter.
func (c *Call) alterBackup(req *kmsg.AlterPartitionAssignmentsRequest) bool {
	resp := kmsg.NewPtrAlterPartitionAssignmentsResponse()
	return c.backup(&req.UnknownTags, true, func(code kerror.Code, text string, answer []byte) {
		resp.ErrorCode, resp.ErrorMessage = int16(code), nullable(text)
		resp.UnknownTags.Set(message.BackupTag, answer)
		c.Reply(resp)
	})
}

// backup passes a command to the backup actor. mayAlter says that the gate has checked Alter on the cluster.
func (c *Call) backup(tags *kmsg.Tags, mayAlter bool, reply func(kerror.Code, string, []byte)) bool {
	raw, _ := protocol.Tag(tags, message.BackupTag)
	if raw == nil {
		return false
	}
	var r message.BackupRequest
	switch {
	case len(raw) > maxBackupRequest || json.Unmarshal(raw, &r) != nil:
		reply(kerror.InvalidRequest, "malformed backup request", nil)
	case r.Op.Privileged() && !mayAlter:
		reply(kerror.ClusterAuthorizationFailed, "this backup operation needs Alter on the cluster", nil)
	case r.Op == message.BackupRestoreTopic && c.grant.rule != nil && !c.mayCreateTopic(r.As):
		reply(kerror.TopicAuthorizationFailed, "restoring a topic needs Create on the new topic", nil)
	case r.Op == message.BackupRestoreTopic && internalName(r.As):
		reply(kerror.InvalidTopicException, "the new topic cannot have the name of an internal topic", nil)
	case c.Client.Node.Backups == nil:
		reply(kerror.InvalidRequest, "restore points need an object store; start every node with --object-store", nil)
	default:
		record := func(outcome string) {
			if r.Op.Privileged() && c.Client.Node.Audit.Writes() {
				c.recordChange("backup-"+string(r.Op), acl.Cluster, acl.ClusterName, cmp.Or(r.As, r.Point), outcome)
			}
		}
		c.Client.unaudited = func() { record(unknownOutcome) }
		ask := func(to message.ReplyTo) any { return &message.BackupCall{ReplyTo: to, Request: r} }
		c.Ask(c.Client.Node.Backups, ask, func(answer any) {
			got, _ := answer.(*message.BackupReply)
			got = cmp.Or(got, &message.BackupReply{Reason: kerror.RequestTimedOut})
			c.Client.unaudited = nil
			record(outcomeOf(got.Reason))
			reply(got.Reason, got.Message, got.Answer)
		})
	}
	return true
}
