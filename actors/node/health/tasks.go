package health

import (
	"fmt"

	"chronik/actors/node/background"
)

// taskAdvice says, for each kind of task, what is at stake and what limits its rate.
var taskAdvice = map[background.TaskKind]string{
	background.CopyTask: "keep the other replicas' nodes running until it ends; check the disks and the network of both sides, " +
		"replica.copy.max.bytes.per.second and the replication throttles",
	background.CompactionTask: "compacted topics grow meanwhile; raise log.cleaner.io.max.bytes.per.second and " +
		"log.cleaner.dedupe.buffer.size if you have set them, or give the node a faster disk or more memory",
	background.ScrubTask: "corrupt files are found late; raise or unset log.scrub.max.bytes.per.second, " +
		"or give the node a faster disk or less data",
	background.ErasureTask:         "deleted records stay on disk meanwhile; check that the disk has free space and is not saturated",
	background.DefragmentationTask: "replaying old records takes more disk requests meanwhile; check that the disk is not saturated",
	background.UploadTask: "segments stay on disk until they are uploaded; check the object store, the network to it, " +
		"and remote.log.manager.copy.max.bytes.per.second",
	background.BackupTask: "newer records are in no restore point yet; check the object store, the network to it, " +
		"and that the disk is not saturated",
	background.VerificationTask: "corrupt restore points are found late; check the object store and the network to it, " +
		"or lengthen backup.verify.interval.ms",
	background.RestoreTask: "keep the restore point until it ends; check its object store, the network to it, and the free disk space",
}

// TasksBehind returns a TaskBehind condition for each task that does not keep up.
func TasksBehind(tasks []background.Task) (behind []Condition) {
	for _, task := range tasks {
		if task.Behind != "" {
			c := Condition{Subject: string(task.Kind), Problem: fmt.Sprintf("the %s task is behind: %s", task.Kind, task.Behind)}
			behind = append(behind, c.Advise("%s; `chronik-server cluster tasks` shows its progress", taskAdvice[task.Kind]))
		}
	}
	return behind
}
