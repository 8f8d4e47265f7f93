//go:build e2e

package actortest

import (
	"slices"
	"time"

	"chronik/actors/api/admincall"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/protocol/config"
	"chronik/wal/vfs/memfs"
)

// diskSnapshot is a copy of all data directories, from one instant.
type diskSnapshot struct {
	*dataModel
	disks    []*memfs.Mem
	settings []config.Settings
}

type savedPoint struct {
	*dataModel
	id      string
	iceberg tableModels
	// tableOf has the directories of the topics' tables.
	tableOf map[string]string
}

// announceTime is enough for a copy with a metadata leader to leave its notice, and for the owner to see it.
const announceTime = 5 * time.Second

// fenceTime is how long a cluster may still write after another copy's claim, according to the object store reference.
const fenceTime = 2 * time.Second

// busy leaves uploads under way, and sometimes a transaction open.
func (o *operator) busy(s *site) {
	o.write(s)
	if o.rand.IntN(3) == 0 {
		o.openTransaction(s)
	}
}

func (o *operator) copyDisks() bool {
	s := o.owner()
	o.busy(s)
	o.snapshot = &diskSnapshot{dataModel: s.dataModel.clone()}
	for _, n := range s.c.Nodes {
		o.snapshot.disks = append(o.snapshot.disks, n.CopyDisk())
		o.snapshot.settings = append(o.snapshot.settings, copySettings(n.Settings))
	}
	return true
}

func (o *operator) startSnapshot(url string) *site {
	s := o.newSite(layout{brokers: len(o.snapshot.disks)}, url, o.snapshot.clone())
	for i, n := range s.c.Nodes {
		n.Disk = o.snapshot.disks[i].Crash(o.rand, 1)
		n.Settings = copySettings(o.snapshot.settings[i])
		n.Settings.ObjectStore = url
	}
	s.protected = false
	s.paused = s.paused || url == CopiedStoreURL
	s.Boot()
	s.awaitRedundancy()
	s.c.RunFor(announceTime)
	s.protected = true
	return s
}

// claimPrefix follows doctor's advice if the cluster that is to continue is fenced.
func (o *operator) claimPrefix() {
	s := o.owner()
	if s.HasCondition(health.PrefixFenced) {
		s.AlterFence(message.FenceTakeOver)
	}
	s.AwaitWritable()
}

// rollBack puts the copied disks back, and restores the topics that they lack, before or after the takeover.
func (o *operator) rollBack() bool {
	if o.snapshot == nil || len(o.sites) > 1 {
		return false
	}
	if o.rand.IntN(2) == 0 {
		o.takePoint()
	}
	url := o.owner().url()
	o.stop(o.owner())
	s := o.startSnapshot(url)
	if o.rand.IntN(2) == 0 {
		o.claimPrefix()
	}
	for _, p := range o.points[max(0, len(o.points)-1):] {
		for _, name := range p.names() {
			if s.topics[name] == nil && len(s.topics) < maxOperatorTopics {
				o.restoreAs(p, name, name)
			}
		}
	}
	o.claimPrefix()
	return true
}

func (o *operator) startClone() bool {
	if len(o.sites) > 1 {
		return false
	}
	if o.snapshot == nil || o.rand.IntN(2) == 0 {
		o.copyDisks()
	}
	clone := o.startSnapshot(o.owner().url())
	cloneOwns := o.owner().HasCondition(health.PrefixFenced)
	o.claimPrefix()
	if cloneOwns {
		clone.c.RunFor(fenceTime)
	}
	clone.fenced = true
	return true
}

func (o *operator) detachClone() bool {
	if len(o.sites) == 1 {
		return false
	}
	o.sites[1].protected = false
	o.sites[1].AlterFence(message.FenceDetach)
	return true
}

// promoteClone leaves the former owner running.
func (o *operator) promoteClone() bool {
	if len(o.sites) == 1 {
		return false
	}
	slices.Reverse(o.sites)
	s := o.owner()
	s.c.RunFor(announceTime) // a node that has just started does not know the owner yet
	s.fenced = false
	s.AlterFence(message.FenceTakeOver)
	s.AwaitWritable()
	s.c.RunFor(announceTime)
	s.protected, o.sites[1].fenced = true, true
	return true
}

func (o *operator) removeClone() bool {
	if len(o.sites) == 1 {
		return false
	}
	clone := o.sites[1]
	clone.RestartAll()
	o.checkSite(clone)
	o.stop(clone)
	if clone.protected {
		o.owner().AlterFence(message.FenceTakeOver)
	}
	o.owner().AwaitWritable()
	return true
}

// backup repeats a command that a change of the metadata leader has ended.
func (o *operator) backup(r message.BackupRequest) admincall.BackupTask {
	for {
		if task := o.owner().RunBackupTask(r); !task.Deposed {
			return task
		}
	}
}

func (o *operator) takePoint() bool {
	s := o.owner()
	s.AwaitWritable()
	o.busy(s)
	task := o.backup(message.BackupRequest{Op: message.BackupCreate, Full: o.rand.IntN(4) == 0})
	if len(task.Points) == 0 || (task.Error != "" && len(s.missing) == 0) {
		o.t.Fatalf("no complete restore point: %+v", task)
	}
	o.t.Log("   ", task.Points[0].ID, task.Points[0].Lacks)
	if len(task.Points[0].Lacks) == 0 {
		p := savedPoint{s.dataModel.clone(), task.Points[0].ID, o.iceberg.clone(), s.tableDirs()}
		p.softDeleted = nil
		p.missing, o.points = nil, append(o.points, p)
	}
	return true
}

// deletePoint forgets a point even if the cluster refuses to delete it, because a topic or a clone needs it.
func (o *operator) deletePoint() bool {
	if len(o.points) == 0 {
		return false
	}
	i := o.rand.IntN(len(o.points))
	o.checkPoint(o.points[i])
	o.t.Log("   ", o.points[i].id, o.backup(message.BackupRequest{Op: message.BackupDelete, Point: o.points[i].id}).Error)
	o.points = slices.Delete(o.points, i, i+1)
	return true
}

func (o *operator) restoreAs(p savedPoint, name, as string) {
	s, t := o.owner(), p.topics[name].clone()
	s.topics[as], t.sources, t.id = t, append(t.sources, t.id), [16]byte{}
	if task := o.backup(message.BackupRequest{Op: message.BackupRestoreTopic, Point: p.id, Topic: name, As: as}); task.Error != "" {
		o.t.Fatalf("restoring %s from %s: %s", name, p.id, task.Error)
	}
	t.id, t.position = s.metadata(as).ID, 0
	o.expectRestoredTable(p, name, as)
	o.t.Logf("    %s of %s as %s %v", name, p.id, as, t.id)
}

func (o *operator) restoreTopic() bool {
	if len(o.points) == 0 || len(o.owner().topics) >= maxOperatorTopics {
		return false
	}
	p := oneOf(o.rand, o.points...)
	o.restoreAs(p, oneOf(o.rand, p.names()...), o.newName("topic"))
	return true
}

// restoreCluster starts without the old retention setting, which the operator adds later.
func (o *operator) restoreCluster() bool {
	if len(o.points) == 0 {
		return false
	}
	p, source := oneOf(o.rand, o.points...), o.owner().url()
	for len(o.sites) > 0 {
		o.stop(o.owner())
	}
	o.points, o.snapshot = nil, nil
	s := o.newSite(oneOf(o.rand, operatorLayouts[:3]...), o.newName("s3://simulated/restored-"), p.dataModel)
	s.paused = true
	o.t.Logf("    %s to %d nodes", p.id, len(s.c.Nodes))
	for _, n := range s.c.Nodes {
		n.Settings.RestoreFrom, n.Settings.RestorePoint = source, p.id
		n.Settings.RestoreBrokers = len(s.c.brokers())
		delete(n.Settings.Kafka, "log.retention.ms")
	}
	s.Boot()
	s.AwaitWritable()
	o.checkSite(s)
	o.expectRestoredTables(p)
	for _, n := range s.c.Nodes {
		n.Settings.RestoreFrom, n.Settings.RestorePoint = "", ""
		useCommonFile(n)
	}
	s.RestartAll()
	return true
}
