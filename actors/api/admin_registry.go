package api

import (
	"chronik/actors/api/admincall"
	"chronik/actors/message"
	"chronik/protocol/provision"
)

// adminRows has the admin calls that are served. The manual's table is generated from it.
var adminRows = []*adminRow{
	bind(admincall.ACLFindings, aclFindings),
	bind(admincall.ACLObserve, aclObserve),
	bind(admincall.AutopilotPartitions, autopilotPartitions),
	bind(admincall.AutopilotStatus, autopilotStatus),
	bind(admincall.Backup[message.BackupCreate], backupTask),
	bind(admincall.Backup[message.BackupDelete], backupTask),
	bind(admincall.Backup[message.BackupList], backupTask),
	bind(admincall.Backup[message.BackupRestoreTopic], backupTask),
	bind(admincall.Backup[message.BackupStatus], backupTask),
	bind(admincall.Backup[message.BackupVerify], backupTask),
	bind(admincall.CanStop, canStop),
	bind(admincall.DetachStore, alterFence(message.FenceDetach)),
	bind(admincall.ExportUsers, exportUsers),
	bind(admincall.GroupWhy, groupWhy),
	bind(admincall.Health, reportHealth),
	bind(admincall.Inspect, inspect),
	bindLink(admincall.LinkCreate),
	bindLink(admincall.LinkDelete),
	bindLink(admincall.LinkDemote),
	bindLink(admincall.LinkEndDrill),
	bindLink(admincall.LinkForward),
	bindLink(admincall.LinkPeer),
	bindLink(admincall.LinkPromote),
	bind(admincall.LinkRead, readLinkSource),
	bindLink(admincall.LinkRoles),
	bind(admincall.LinkStatus, linkStatus),
	bindLink(admincall.LinkUpdate),
	bind(admincall.ListStrays, listStrays),
	bind(admincall.ListSurvivors, listSurvivors),
	bind(admincall.LogOut, logOut),
	bind(admincall.LogTail, logTail),
	bind(admincall.ConfirmExpiry, confirmExpiry),
	bind(admincall.Maintenance, setMaintenance),
	bind(admincall.NodeStates, nodeStates),
	bind(admincall.Pin, pinPartitions),
	bind(admincall.Release, releaseName),
	bind(admincall.RemoveNodes, removeNodes),
	bind(admincall.ReplaceCA, replaceCA),
	bind(admincall.ResolveStrays, resolveStrays),
	bind(admincall.SchemaRegistry, callSchemaRegistry),
	bind(admincall.SchemaViolations, schemaViolations),
	bind(admincall.Secure[provision.Close], closePlaintext),
	bind(admincall.Secure[provision.Describe], provisionStep),
	bind(admincall.Secure[provision.Enable], provisionStep),
	bind(admincall.Secure[provision.Enroll], provisionStep),
	bind(admincall.Secure[provision.Require], provisionStep),
	bind(admincall.TakeOverStore, alterFence(message.FenceTakeOver)),
	bind(admincall.UsersVersion, usersVersion),
}
