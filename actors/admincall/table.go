package admincall

import (
	"cmp"
	"encoding/json"
	"fmt"
	"time"

	"chronik/actors/audit"
	"chronik/actors/backup"
	"chronik/actors/group"
	"chronik/actors/health"
	"chronik/actors/message"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
	"chronik/protocol/provision"
)

const small, large = 4 << 10, extension.MaxRequest

// The calls on the shared carrier. New ones go here.
var (
	TakeOverStore = &extension.Call[extension.None, extension.None]{Name: "take-over-store", Via: extension.Shared,
		OnCluster: acl.Alter, Event: "take-over-store", Limit: small}
	DetachStore = &extension.Call[extension.None, extension.None]{Name: "detach-store", Via: extension.Shared,
		OnCluster: acl.Alter, Event: "detach-store", Limit: small}
	LogOut = &extension.Call[LogOutRequest, LogOutResponse]{Name: "log-out", Via: extension.Shared,
		OnCluster: acl.Alter, Event: "log-out", Target: userTarget, Limit: large}
	ReplaceCA = &extension.Call[ReplaceCARequest, provision.Status]{Name: "replace-ca", Via: extension.Shared,
		OnCluster: acl.Alter, Event: "replace-ca", Limit: large}
)

// BackupCall and SecureCall are the types of calls that differ only in a field of the request.
type (
	BackupCall = extension.Call[message.BackupRequest, backup.Task]
	SecureCall = extension.Call[provision.Request, provision.Status]
)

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

// Secure has the call for each step of `cluster secure`.
var Secure = map[provision.Step]*SecureCall{
	provision.Describe: {Name: "secure-describe", Via: extension.Provision, OnCluster: acl.Alter, Limit: large},
	provision.Enroll: {Name: "secure-enroll", Via: extension.Provision,
		OnCluster: acl.Alter, Event: "enroll-secret", Limit: large},
	provision.Require: {Name: "secure-require", Via: extension.Provision,
		OnCluster: acl.Alter, Event: "require-secret", Limit: large},
	provision.Enable: {Name: "secure-enable", Via: extension.Provision,
		OnCluster: acl.Alter, Event: string(message.CmdEnableSecurity), Limit: large},
	provision.Close: {Name: "secure-close", Via: extension.Provision,
		OnCluster: acl.Alter, Event: string(message.CmdClosePlaintext), Limit: large},
}

// The other calls with carriers of their own.
var (
	ACLFindings = &extension.Call[audit.Control, audit.Answer]{Name: "acl-findings", Via: extension.ACLControl,
		OnCluster: acl.Alter, Limit: large}
	ACLObserve = &extension.Call[audit.Control, audit.Answer]{Name: "acl-observe", Via: extension.ACLControl,
		OnCluster: acl.Alter, Event: "observe", Target: observationTarget, Limit: large}
	// Inspect goes from one node's console to another's, which defines query and answer.
	Inspect = &extension.Call[json.RawMessage, json.RawMessage]{Name: "inspect", Via: extension.Inspect,
		OnCluster: acl.Describe, Limit: large}
	Health = &extension.Call[extension.None, health.Report]{Name: "health", Via: extension.Health,
		OnCluster: acl.Describe}
	// GroupWhy takes the names of groups. Their assigned topics need Describe too.
	GroupWhy = &extension.Call[[]string, []group.Flight]{Name: "group-why", Via: extension.GroupWhy,
		Needs: []extension.Need[[]string]{
			{Operation: acl.Describe, Resource: acl.Group}, {Operation: acl.Describe, Resource: acl.Topic}}}
	Release = &extension.Call[extension.None, string]{Name: "release", Via: extension.Release}
)

// LogOutRequest makes one node close a user's connections.
type LogOutRequest struct {
	User string `json:"user"`
}

// LogOutResponse answers LogOutRequest.
type LogOutResponse struct {
	Connections int `json:"connections"`
	// Members are all nodes of the cluster, up or down.
	Members []int32 `json:"members"`
	// Stale is set if the node could not catch up with the metadata leader, and may accept an old password.
	Stale bool `json:"stale"`
}

// ReplaceCARequest has a sealed provision.Setup with only the CA.
type ReplaceCARequest struct {
	Sealed []byte `json:"sealed"`
}

func newTopic(r *message.BackupRequest) string { return r.As }

func userTarget(r *LogOutRequest) extension.Target {
	return extension.Target{Resource: acl.User, Name: "User:" + r.User}
}

func backupTarget(r *message.BackupRequest) extension.Target {
	return extension.Target{Resource: acl.Cluster, Name: acl.ClusterName, Detail: cmp.Or(r.As, r.Point)}
}

func observationTarget(r *audit.Control) extension.Target {
	return extension.Target{Name: r.Principal, Detail: fmt.Sprint("for ", time.Duration(*r.ObserveMs)*time.Millisecond)}
}
