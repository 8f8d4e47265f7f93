package applycmd

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/api/admincall"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/protocol/acl"
	"chronik/protocol/config"
)

// digestOf returns the digest that identifies a cluster file. It covers only the file's own text, which contains no
// passwords: a new password must not make the file count as new. The cluster stores digests, so the algorithm must never
// change.
func digestOf(text []byte) string {
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:])
}

func (p *plan) record(atStart, dryRun bool) (admincall.RecordFileResponse, error) {
	return command.Query(p.r, func(ctx context.Context) (admincall.RecordFileResponse, error) {
		return p.r.Client.Cluster.RecordFile(ctx,
			admincall.RecordFileRequest{Digest: p.file.digest, AtStart: atStart, DryRun: dryRun})
	})
}

// recordAtStart records the file as applied, and sets holdReason unless this run may delete data. The file is recorded
// before any change, regardless of later failures: if it still counted as new, a restart could undo a retention that was
// raised by hand in the meantime.
func (p *plan) recordAtStart(dryRun bool) error {
	const unknown = "the cluster cannot tell whether it has applied this file before"
	before, err := p.record(true, dryRun)
	switch {
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		p.holdReason = unknown + ", since you lack AlterConfigs on it"
	case errors.Is(err, kerr.UnsupportedVersion):
		p.holdReason = unknown + ", which needs Chronik at feature level 6"
	case err != nil:
		return fmt.Errorf("nothing was changed: cannot ask whether the cluster has applied this file before: %w", err)
	case before.Applied:
		p.holdReason = "the cluster has applied this file before"
	case !before.New:
		p.holdReason = unknown + ", since an older release may have done so"
	}
	return nil
}

// start prepares a run with --at-start. It looks the file up before it records it, so that a cluster that does not
// answer yet is an ordinary failure, after which the file is still new.
func (p *plan) start(dryRun bool) error {
	if err := p.recordAtStart(true); err != nil || dryRun {
		return err
	}
	err := p.recordAtStart(false)
	p.firstStart = p.holdReason == ""
	return err
}

// recordByHand records the file without --at-start. A failure does not stop the changes.
func (p *plan) recordByHand() {
	if p.r.Client.Access.DeniesOnCluster(p.r.Ctx, acl.AlterConfigs) {
		return
	}
	_, err := p.record(false, false)
	noRecord := errors.Is(err, kerr.UnsupportedVersion) || errors.Is(err, kerr.ClusterAuthorizationFailed)
	if err != nil && !noRecord {
		p.r.Note("warning: the cluster has not recorded the file, so --at-start may take it for new: %v", err)
	}
}

// commandByHand returns the command that makes the changes which --at-start holds back.
func (p *plan) commandByHand() string {
	options := "-f " + config.Quote(p.r.CLI.String("file"))
	if len(p.pruneOnly) > 0 {
		options += " --prune-only " + strings.Join(p.pruneOnly, ",")
	} else if p.prune {
		options += " --prune"
	}
	return p.r.Suggest("apply %s", options)
}
