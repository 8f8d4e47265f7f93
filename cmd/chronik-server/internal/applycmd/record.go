package applycmd

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/api/admincall"
	"chronik/cmd/chronik-server/internal/command"
)

const (
	// maxRetries bounds the entries that one run adds to the cluster's record, which would otherwise forget files.
	maxRetries = 100
	// retryTimeout bounds the recording of retries, which must also follow an interrupt.
	retryTimeout = 5 * time.Second
	// finishedEntry says that no change of the file is left to retry.
	finishedEntry = "finished"
)

// record is what the cluster remembers of a file. With --at-start, only a new file may delete.
//
// The file is recorded before its first change, so no crash lets a deletion be repeated. A deletion that fails, or an item
// that cannot be read, gets an entry of its own. Later starts retry only those, until the file is marked as finished.
type record struct {
	r       *command.Run
	digest  string
	atStart bool
	// reason says why deletions are held; "" if they are not.
	reason string
	// known is set if the cluster has applied the file before.
	known bool
	// absent is set if the cluster keeps no record, or none for this caller.
	absent  bool
	entries map[string]bool // those that were looked up
}

// digestOf covers a file's text alone. It has no passwords, and a new password must not make the file new. The cluster
// stores digests, so this must never change.
func digestOf(text []byte) string {
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:])
}

func (x *record) call(ctx context.Context, entry string, dryRun bool) (admincall.RecordFileResponse, error) {
	req := admincall.RecordFileRequest{Digest: x.digest, AtStart: x.atStart, DryRun: dryRun}
	if entry != "" {
		req.Digest = digestOf([]byte(x.digest + " " + entry))
	}
	return x.r.Client.RecordFile(ctx, req)
}

func (x *record) query(entry string, dryRun bool) (admincall.RecordFileResponse, error) {
	before, err := command.Query(x.r, func(ctx context.Context) (admincall.RecordFileResponse, error) { return x.call(ctx, entry, dryRun) })
	x.absent = errors.Is(err, kerr.UnsupportedVersion) || errors.Is(err, kerr.ClusterAuthorizationFailed)
	return before, err
}

// start records the file for --at-start, and decides whether it may delete.
func (x *record) start(dryRun bool) error {
	const unknown = "the cluster cannot tell whether it has applied this file before"
	before, err := x.query("", dryRun)
	switch {
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		x.reason = unknown + ", since you lack AlterConfigs on it"
	case x.absent:
		x.reason = unknown + ", which needs Chronik at feature level 6"
	case err != nil:
		return fmt.Errorf("nothing was changed: cannot ask whether the cluster has applied this file before: %w", err)
	case before.Applied:
		x.reason, x.known = "the cluster has applied this file before", true
	case !before.New:
		x.reason = unknown + ", since an older release may have done so"
	}
	return nil
}

// byHand records the file without --at-start. A failure does not stop the changes.
func (x *record) byHand() {
	if _, err := x.query("", false); err != nil && !x.absent {
		x.r.Note("warning: the cluster has not recorded the file, so --at-start may take it for new: %v", err)
	}
}

// has returns otherwise if the cluster does not answer.
func (x *record) has(entry string, otherwise bool) bool {
	if _, asked := x.entries[entry]; !asked {
		before, err := x.query(entry, true)
		x.entries[entry] = before.Applied
		if err != nil {
			x.entries[entry] = otherwise
		}
	}
	return x.entries[entry]
}

// retryEntry names a deletion, or an item that could not be read. It is empty for any other change.
func retryEntry(c *change) string {
	switch {
	case c.Action == "read":
		return readEntry(c.Kind, c.Name)
	case c.deletes == "":
		return ""
	}
	return fmt.Sprintf("%s %q %s", c.Kind, c.Name, c.deletes)
}

// readEntry names one item, or without a name its whole section.
func readEntry(kind, name string) string {
	return fmt.Sprintf("read %s %q", strings.TrimSuffix(strings.TrimPrefix(kind, "cluster-wide "), "s"), name)
}

// mayDelete reports whether the file is new, or its first run has left this deletion to be retried.
func (x *record) mayDelete(c *change) bool {
	if x.reason == "" {
		return true
	}
	if !x.known || x.has(finishedEntry, true) {
		return false
	}
	return x.has(readEntry(c.Kind, ""), false) || x.has(readEntry(c.Kind, c.Name), false) || x.has(retryEntry(c), false)
}

// finish records what a later start may retry, or that nothing is left.
func (x *record) finish(changes []*change) {
	var retries []string
	holds, deleted := false, false
	for _, c := range changes {
		switch {
		case c.Status == held:
			holds = true
		case c.Status == done:
			deleted = deleted || c.deletes != ""
		case retryEntry(c) != "":
			retries = append(retries, retryEntry(c))
		}
	}
	switch {
	case x.absent, len(retries) > 0 && (!x.atStart || x.reason != ""):
		return
	case len(retries) > 0:
	case holds && !deleted: // another container may be making them, and may fail
		return
	default:
		retries = []string{finishedEntry}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(x.r.Ctx), retryTimeout)
	defer cancel()
	for _, entry := range retries[:min(len(retries), maxRetries)] {
		if _, err := x.call(ctx, entry, false); err != nil {
			return // without the entry, a later start holds the deletion back and names it
		}
	}
}

// holds reports whether a deletion must be held back, and then adds it to the plan as such.
func (p *plan) holds(c *change) bool {
	if p.record.mayDelete(c) {
		return false
	}
	c.Status, c.Error = held, p.record.reason
	p.Changes = append(p.Changes, c)
	return true
}
