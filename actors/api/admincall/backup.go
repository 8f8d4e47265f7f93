package admincall

import (
	"cmp"

	"chronik/actors/message"
	"chronik/actors/objectstore/backup"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

// BackupCall is the type of the calls in Backup.
type BackupCall = extension.Call[message.BackupRequest, backup.Task]

// Backup has the call for each backup operation.
var Backup = map[message.BackupOp]*BackupCall{
	message.BackupList:   {Name: "backup-list", Via: extension.BackupRead, OnCluster: acl.Describe, Limit: small},
	message.BackupStatus: {Name: "backup-status", Via: extension.BackupRead, OnCluster: acl.Describe, Limit: small},
	message.BackupCreate: {Name: "backup-create", Via: extension.BackupAlter,
		OnCluster: acl.Alter, Event: "backup-create", Target: backupTarget, Limit: small},
	message.BackupVerify: {Name: "backup-verify", Via: extension.BackupAlter,
		OnCluster: acl.Alter, Event: "backup-verify", Target: backupTarget, Limit: small},
	message.BackupDelete: {Name: "backup-delete", Via: extension.BackupAlter,
		OnCluster: acl.Alter, Event: "backup-delete", Target: backupTarget, Limit: small},
	message.BackupRestoreTopic: {Name: "backup-restore-topic", Via: extension.BackupAlter,
		OnCluster: acl.Alter, Event: "backup-restore-topic", Target: backupTarget, Limit: small,
		Needs: []extension.Need[message.BackupRequest]{{Operation: acl.Create, Resource: acl.Topic, Name: newTopic}}},
}

func newTopic(r *message.BackupRequest) string { return r.As }

func backupTarget(r *message.BackupRequest) extension.Target {
	return extension.Target{Resource: acl.Cluster, Name: acl.ClusterName, Detail: cmp.Or(r.As, r.Point)}
}
