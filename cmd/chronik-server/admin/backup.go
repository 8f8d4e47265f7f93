package admin

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/api/admincall"
	"chronik/actors/message"
	"chronik/protocol/extension"
)

const (
	maxBackupPoll = 250 * time.Millisecond
	// maxBackupRestarts is how many times a task is restarted after losing its metadata leader.
	maxBackupRestarts = 3
	// leaderCheckInterval is how long a poll may go unanswered before each check for a new metadata leader.
	leaderCheckInterval = time.Second
)

// BackupTask is a backup command that the metadata leader has started.
type BackupTask struct {
	admincall.BackupTask
	node    int32
	request message.BackupRequest
}

func (t *BackupTask) repeatable() bool {
	return t.request.Op != message.BackupDelete && t.request.Op != message.BackupRestoreTopic
}

// StartTask hands a request to the metadata leader.
func (svc *BackupService) StartTask(ctx context.Context, r message.BackupRequest) (*BackupTask, error) {
	t := &BackupTask{request: r}
	return t, retry(ctx, func() (err error) {
		if t.node, err = svc.client.controller(ctx); err != nil {
			return err
		}
		return svc.ask(ctx, t, r)
	})
}

// FollowTask waits until a task has finished, and returns its error. Each request must succeed within timeout.
// If the metadata leader changes, a task that can be repeated is handed to the next one.
func (svc *BackupService) FollowTask(ctx context.Context, t *BackupTask, timeout time.Duration, progress func()) error {
	for restarts := 0; ; restarts++ {
		err := svc.pollTask(ctx, t, timeout, progress)
		lost := t.Deposed || (!t.Finished && t.repeatable() && !errors.Is(err, kerr.ClusterAuthorizationFailed))
		if t.Uploaded > 0 { // the next leader continues the upload
			restarts = 0
		}
		if !lost || restarts == maxBackupRestarts || ctx.Err() != nil {
			return err
		}
		start, cancel := context.WithTimeout(ctx, timeout)
		next, startErr := svc.StartTask(start, t.request)
		cancel()
		if startErr != nil {
			return err
		}
		*t = *next
	}
}

func (svc *BackupService) pollTask(ctx context.Context, t *BackupTask, timeout time.Duration, progress func()) error {
	// The slow backoff adds at most about 3% to the time that the caller waits.
	for wait := 5 * time.Millisecond; !t.Finished; wait = min(wait+wait/32, maxBackupPoll) {
		progress()
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(wait):
		}
		poll, cancel := context.WithTimeout(ctx, timeout)
		if t.repeatable() {
			go svc.cancelOnNewLeader(poll, t.node, cancel)
		}
		err := retry(poll, func() error {
			err := svc.ask(poll, t, message.BackupRequest{Op: message.BackupStatus, Task: t.ID})
			if _, answered := errors.AsType[*kerr.Error](err); err != nil && !answered {
				return fail(errors.Join(err, kerr.NetworkException), "%v", err) // which is retried
			}
			return err
		})
		replaced := errors.Is(poll.Err(), context.Canceled) && ctx.Err() == nil
		cancel()
		if err != nil && replaced {
			return fail(kerr.NotController, "node %d is unreachable and no longer the metadata leader; try again", t.node)
		}
		if err != nil {
			return err
		}
	}
	if t.Error != "" {
		return errors.New(t.Error)
	}
	return nil
}

// cancelOnNewLeader calls cancel if a node other than old becomes the metadata leader before ctx ends.
func (svc *BackupService) cancelOnNewLeader(ctx context.Context, old int32, cancel func()) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(leaderCheckInterval):
		}
		check, stop := context.WithTimeout(ctx, detailTimeout) // the request may go to the unreachable node
		leader, err := svc.client.controller(check)
		stop()
		if err == nil && leader != old {
			cancel()
			return
		}
	}
}

// Run starts a task and follows it.
func (svc *BackupService) Run(ctx context.Context, r message.BackupRequest) (*admincall.BackupTask, error) {
	t, err := svc.StartTask(ctx, r)
	if err != nil {
		return nil, err
	}
	return &t.BackupTask, svc.FollowTask(ctx, t, 2*detailTimeout, func() {})
}

// IDs returns the ids of the restore points.
func (svc *BackupService) IDs(ctx context.Context) (ids []string, err error) {
	t, err := svc.Run(ctx, message.BackupRequest{Op: message.BackupList})
	for i := 0; err == nil && i < len(t.Points); i++ {
		ids = append(ids, t.Points[i].ID)
	}
	return ids, err
}

func (svc *BackupService) ask(ctx context.Context, t *BackupTask, r message.BackupRequest) error {
	call, ok := admincall.Backup[r.Op]
	if !ok {
		return fail(ErrInvalid, "unknown backup operation %q", r.Op)
	}
	task, err := extension.Do(ctx, svc.client.kafka.Broker(int(t.node)), call, r)
	if err == nil {
		t.BackupTask = task
	}
	return err
}
