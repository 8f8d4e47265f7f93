package actortest

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
	"chronik/protocol"
	"chronik/protocol/extension"
	"chronik/wal"
)

// RunBackupTask does what the backup command does: it hands a request to the metadata leader, and follows its task.
func (w *Scene) RunBackupTask(r message.BackupRequest) (task admincall.BackupTask) {
	w.t.Helper()
	leader := func() string {
		addr, _ := w.LeaderOf(&cluster.Partition{Group: wal.MetaGroup})
		brokers := w.c.brokers()
		// Any broker passes the request on to a dedicated controller.
		at := slices.IndexFunc(brokers, func(n *Node) bool { return KafkaAddr(n.ID) == addr })
		return KafkaAddr(brokers[max(at, 0)].ID)
	}
	for ; !task.Finished; r = (message.BackupRequest{Op: message.BackupStatus, Task: task.ID}) {
		body, _ := json.Marshal(r)
		req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		req.UnknownTags.Set(extension.BackupAlter.Tag, body)
		w.Ask(leader, req, func(resp kmsg.Response) bool {
			answer, _ := protocol.Tag(&resp.(*kmsg.AlterPartitionAssignmentsResponse).UnknownTags, extension.BackupAlter.Tag)
			return json.Unmarshal(answer, &task) == nil
		})
	}
	return task
}

// TakePoint creates a restore point, and returns its manifest.
func (w *Scene) TakePoint() *restorepoint.Manifest {
	w.t.Helper()
	task := w.RunBackupTask(message.BackupRequest{Op: message.BackupCreate})
	if task.Error != "" {
		w.t.Fatal(task.Error)
	}
	m, err := restorepoint.Load(context.Background(),
		w.c.Objects.At(w.c.Nodes[0].Settings.ObjectStore), task.Points[0].ID)
	if err != nil {
		w.t.Fatal(err)
	}
	return m
}

// RestoreTopic restores a topic from a restore point. It retries while the store is unavailable.
func (w *Scene) RestoreTopic(name, as string, at time.Time) {
	w.t.Helper()
	request := message.BackupRequest{Op: message.BackupRestoreTopic, Topic: name, As: as, At: at}
	task := w.RunBackupTask(request)
	for try := 0; try < 10 && strings.Contains(task.Error, objectstore.ErrUnavailable.Error()); try++ {
		task = w.RunBackupTask(request)
	}
	if task.Error != "" {
		w.t.Fatal(task.Error)
	}
}

// AwaitIndependence waits until no partition needs its restore point.
func (w *Scene) AwaitIndependence() {
	w.t.Helper()
	w.Await("the removal of all seeds", func() bool {
		im := w.Newest()
		if im == nil || len(im.Topics) == 0 {
			return false
		}
		for _, ref := range im.ByGroup {
			if ref.Partition.Seed != nil {
				return false
			}
		}
		return !slices.ContainsFunc(im.SortedTables(), func(t *cluster.Table) bool { return t.Seed != nil })
	})
}
