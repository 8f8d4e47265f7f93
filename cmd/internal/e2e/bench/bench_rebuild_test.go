//go:build e2e

package bench

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"chronik/actors/message"
	"chronik/cmd/internal/e2e"
)

const (
	figureProduced      = "producer MB/s"
	figureProducedAlone = "producer MB/s before"
	figureOffered       = "offered MB/s"
	figureReplayed      = "replay MB/s"
	figureRebuildTime   = "seconds for the rebuild"
	figureBackupTime    = "seconds for the backup"
	figureTasksTime     = "seconds from the load's end until all tasks end"
	figureCopied        = "bytes copied per byte of rebuilt segments"
	figureBucketBytes   = "bytes uploaded per byte of the restore point"
	figureChecked       = "records checked"
)

const manyPartitions = 2000

func rebuildRow() experiment {
	limit := benchTurn{"limit", sideDisk, func(r *turnRun) { r.record(figureRate, cloudMB) }}
	idle := benchTurn{"rebuild without clients", sideChronik, func(r *turnRun) { rebuildIdle(r, manyPartitions) }}
	few := benchTurn{"rebuild of 50 partitions without clients", sideChronik, func(r *turnRun) { rebuildIdle(r, 50) }}
	busy := benchTurn{"rebuild under load", sideChronik, rebuildUnderLoad}
	share := busy.line(figureProduced).atLeast(0.95)
	share.baselineName, share.baseline = "offered", ownFigure(busy.name, figureOffered)
	return experiment{name: "rebuild", nodes: 3, once: true, turns: []benchTurn{few, idle, busy, limit},
		method: "3 nodes, each with the drill `slow-volume` as gp3, have 3 GB in 2,000 partitions, a tenth of them compacted. " +
			"One node gets an empty disk. Under load, a producer offers 10 MB/s in records of 16 KB, a consumer replays, " +
			"a first backup runs, and that node restarts halfway. After the load, the scrub's rate is raised. " +
			"Each record is then read from the rebuilt node.",
		lines: []benchLine{
			few.line(figureRate).against("the disk's limit", limit).atLeast(0.8),
			idle.line(figureRate).against("the disk's limit", limit).atLeast(0.8),
			busy.line(figureProducedAlone), share, busy.line(figureReplayed),
			busy.line(figureRebuildTime), busy.line(figureBackupTime), busy.line(figureTasksTime),
			busy.line(figureCopied).atMost(1.1), busy.line(figureBucketBytes).atMost(1.1), busy.line(figureChecked)}}
}

func rebuildIdle(r *turnRun, partitions int) {
	c := startVolumeCluster(r, e2e.StartS3(r.t), partitions)
	c.removeDisk()
	began := time.Now()
	rebuilt, _ := c.rebuild(func() {})
	r.record(figureRate, float64(rebuilt)/1e6/time.Since(began).Seconds())
	r.record(figureChecked, float64(c.checkRebuilt()))
}

func rebuildUnderLoad(r *turnRun) {
	var uploaded atomic.Int64
	s3 := e2e.StartS3(r.t).Proxy(r.t)
	s3.Observe.Store(new(func(request *http.Request) { uploaded.Add(max(request.ContentLength, 0)) }))
	c := startVolumeCluster(r, &s3.S3, manyPartitions)

	var clients, backup sync.WaitGroup
	r.t.Cleanup(clients.Wait)
	r.t.Cleanup(backup.Wait)
	running, stopClients := context.WithCancel(c.ctx)
	defer stopClients()
	offered := r.run.bytes(0.01)
	clients.Go(func() { c.load.offer(running, offered) })
	r.record(figureOffered, float64(offered)/1e6)
	r.record(figureProducedAlone, c.load.rateDuring(func() { <-time.After(time.Duration(r.seconds(15)) * time.Second) }))

	var replayRate, backupSeconds, pointBytes float64
	produced := c.load.rateDuring(func() {
		clients.Go(func() { replayRate = replayUntil(running, c.load, c.filled) })
		c.removeDisk()
		began, copiedBefore := time.Now(), c.copiedBytes()
		backup.Go(func() {
			task, err := c.admin.Backups.Run(c.ctx, message.BackupRequest{Op: message.BackupCreate})
			if err != nil || len(task.Points) != 1 || len(task.Points[0].Lacks) > 0 {
				r.t.Errorf("no complete restore point: %v, %+v", err, task)
				return
			}
			backupSeconds, pointBytes = time.Since(began).Seconds(), float64(task.Points[0].Bytes)
		})
		// Restarting another node would leave the partitions that are not rebuilt yet without a quorum.
		rebuilt, unflushed := c.rebuild(func() {
			c.stop(c.replaced)
			c.startReplaced()
		})
		r.record(figureRebuildTime, time.Since(began).Seconds())
		r.record(figureCopied, float64(c.copiedBytes()-copiedBefore)/float64(rebuilt-unflushed))
		backup.Wait()
	})
	stopClients()
	clients.Wait()
	r.record(figureProduced, produced)
	r.record(figureReplayed, replayRate)
	r.record(figureBackupTime, backupSeconds)
	r.record(figureBucketBytes, float64(uploaded.Load())/pointBytes)
	r.t.Logf("figures so far: %v", r.values)

	stopped := time.Now()
	c.awaitNoTasks()
	r.record(figureTasksTime, time.Since(stopped).Seconds())
	r.record(figureChecked, float64(c.checkRebuilt()))
}

// replayUntil reads the plain topic up to an offset again and again, and returns its MB/s.
func replayUntil(ctx context.Context, l *checkedLoad, end int64) float64 {
	began, total := time.Now(), int64(0)
	for ctx.Err() == nil {
		records, err := l.check(ctx, l.plain, end)
		total += records
		if err != nil && !errors.Is(err, context.Canceled) {
			l.t.Errorf("replay: %v", err)
			break
		}
	}
	return float64(total) * checkedRecordBytes / 1e6 / time.Since(began).Seconds()
}
