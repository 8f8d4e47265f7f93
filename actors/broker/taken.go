package broker

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strconv"
	"time"

	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/vfs"
)

const (
	// This node's id counts as taken once a single member has reported that takenCount times, over at least takenTicks.
	// The member needs a second of run time, not counting pauses, to notice that the machine which this node replaces is
	// gone.
	takenTicks = uint64(3 * time.Second / tickEvery)
	takenCount = 4
	// takenName is the file that keeps a blank node from trying the same id again when a supervisor restarts it:
	// sooner or later it would catch the real node restarting, and take its place. It holds the id.
	takenName = "id-taken"
)

// takenReports holds each member's unbroken series of reports that this node's id is taken.
type takenReports map[kafka.NodeID]struct{ first, last, count uint64 }

// add notes a report, and returns whether the series is long enough to be believed.
func (r takenReports) add(from kafka.NodeID, tick uint64) bool {
	s := r[from]
	if s.count == 0 || tick-s.last > 2*takenTicks {
		s.first, s.count = tick, 0
	}
	s.last, s.count = tick, s.count+1
	r[from] = s
	return s.count >= takenCount && tick-s.first >= takenTicks
}

// IDTakenError is returned for a blank directory whose node id belonged to a running node at the last attempt.
type IDTakenError struct {
	ID  int32
	Dir string
}

func (e *IDTakenError) Error() string {
	return fmt.Sprintf("node id %d is taken: another node of the cluster was running with it. Choose another "+
		"--node-id; or, to replace that node, stop it and delete %s", e.ID, path.Join(e.Dir, takenName))
}

// idTaken records a member's report that a running node has this blank node's id. Once that is certain, it writes the
// file takenName and exits.
func (me *identity) idTaken(from kafka.NodeID, tick uint64) {
	if !me.taken.add(from, tick) {
		return
	}
	id := me.dir.Format.NodeID
	err := wal.ReplaceFile(me.node.Env.FS, me.node.DataDir, takenName, []byte(strconv.Itoa(int(id))))
	me.node.Env.Fatal("FATAL: " + errors.Join(&IDTakenError{id, me.node.DataDir}, err).Error())
}

// checkIDFree returns an *IDTakenError if an earlier start found the id of a blank directory taken.
func checkIDFree(fsys vfs.FS, dir string, f wal.Format) error {
	text, err := wal.ReadFile(fsys, path.Join(dir, takenName))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case f.ClusterID == "" && string(text) == strconv.Itoa(int(f.NodeID)):
		return &IDTakenError{f.NodeID, dir}
	}
	return fsys.Remove(path.Join(dir, takenName))
}
