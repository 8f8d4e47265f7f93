package node

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"chronik/actors/access/auth"
	"chronik/actors/broker"
	"chronik/actors/node/health/remedy"
	"chronik/actors/objectstore/restore"
	"chronik/actors/offline/repair"
	"chronik/cmd/chronik-server/internal/loader"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/config"
	"chronik/wal"
	"chronik/wal/vfs"
)

// refusal translates an error at start into a text that says what to do about it.
func refusal(err error, s *config.Settings) error {
	var listen *broker.ListenError
	var cluster *broker.MultiNodeError
	var other *wal.WrongNodeError
	var foreign *wal.ForeignDirError
	var taken *broker.IDTakenError
	var setting *auth.SettingError
	switch {
	case errors.As(err, &taken):
		return err
	case s.InImage && deniedIn(s.DataDir, err):
		return fmt.Errorf("user %d cannot write to the data directory %s: %w; %s", os.Getuid(), s.DataDir, err,
			loader.VolumeRemedy)
	case s.InImage && errors.Is(err, syscall.EROFS):
		return fmt.Errorf("%w; mount a writable volume there", err)
	case errors.As(err, &setting):
		return term.Usage("%v", err)
	case errors.As(err, &foreign):
		return fmt.Errorf("%w; nothing was changed. Choose an empty directory with --data-dir or log.dirs; "+
			"to copy topics from Kafka, see `chronik-server help moving-from-kafka`", err)
	case errors.As(err, &listen) && errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("%s: %s is already in use; choose another with %s, or stop the process that uses it",
			listen.Flag, listen.Addr, listen.Flag)
	case errors.As(err, &listen) && !errors.Is(err, syscall.EACCES) && listen.Flag != "--raft-addr" &&
		listen.Flag != "listeners":
		return fmt.Errorf("--bind-addr %s: %w; use an address of this machine, or omit the option to listen on all "+
			"interfaces", s.BindAddr, err)
	case errors.As(err, &listen):
		return fmt.Errorf("%s: %w", listen.Flag, err)
	case errors.As(err, &cluster):
		return alone(cluster, s)
	case errors.As(err, &other) && s.Mode == config.RaftCluster:
		return fmt.Errorf("--node-id %d: %w; start it with --node-id %d, or choose another directory with --data-dir.\n"+
			"Only if the directory has never been part of a multi-node cluster, the node can join without its topics: %s",
			other.Want, err, other.Have, remedy.JoinCluster.With(fmt.Sprint(other.Want)))
	case errors.As(err, &other):
		return fmt.Errorf("--node-id %d: %w; start it with --node-id %d, or choose another directory with --data-dir", other.Want, err, other.Have)
	case errors.Is(err, restore.ErrPlan):
		return err
	case deniedIn(s.DataDir, err) && formatted(s.DataDir): // the advice would be harmful for a mistyped directory
		return fmt.Errorf("--data-dir %s: %w; %s", s.DataDir, err, ownerAdvice(s.DataDir, dataOwner(s.DataDir), os.Getuid(), os.Getgid()))
	case errors.Is(err, vfs.ErrLocked):
		return fmt.Errorf("--data-dir %s is locked by another process; stop it, or choose another directory with "+
			"--data-dir", s.DataDir)
	}
	return fmt.Errorf("--data-dir %s: %w%s", s.DataDir, err, repair.Advice(err, s.Mode, s.DataDir))
}

// dataOwner returns the user who owns the data in dir, or -1 if unknown.
func dataOwner(dir string) int {
	var stat syscall.Stat_t
	err := syscall.Stat(dir, &stat)
	if err == nil && stat.Mode&syscall.S_IWOTH != 0 { // any user may have run the node here
		err = syscall.Stat(filepath.Join(dir, formatName), &stat)
	}
	if err != nil {
		return -1
	}
	return int(stat.Uid)
}

// ownerAdvice offers chown only if the data belongs to this user or to root. It would lock any other owner out.
func ownerAdvice(dir string, owner, uid, gid int) string {
	chown := fmt.Sprintf("give all its files to this user: `chown -R %d:%d %s`", uid, gid, config.Quote(dir))
	switch owner {
	case uid:
		return chown
	case 0:
		return "run the node as root, who owns the data, or " + chown
	}
	return "run the node as the owner of its files"
}

// deniedIn reports whether err is a lack of permission in a directory, or on the way to it.
func deniedIn(dir string, err error) bool {
	failed, ok := errors.AsType[*os.PathError](err)
	return ok && errors.Is(failed, os.ErrPermission) &&
		(strings.HasPrefix(failed.Path+"/", dir+"/") || strings.HasPrefix(dir, failed.Path+"/"))
}

// alone says how to run the directory of a cluster's node, and how to turn the cluster into a standalone
// broker.
func alone(e *broker.MultiNodeError, s *config.Settings) error {
	if e.Dedicated { // the steps below would drop replicas, and then fail to remove the last controller
		return fmt.Errorf("%w: start it with its former process.roles and controllers. To turn a cluster with dedicated "+
			"controllers into a single node, restore a backup; see `chronik-server help disaster-recovery`", e)
	}
	port := "5001"
	if _, registered, err := net.SplitHostPort(e.PeerAddr); err == nil {
		port = registered // the other nodes connect to this port
	}
	text := fmt.Sprintf("%v: use\n  chronik-server --data-dir %s --kafka-port %d --advertised-addr HOST --node-id %d raft-cluster --raft-addr 0.0.0.0:%s\n", e, config.Quote(s.DataDir), s.KafkaPort, e.Self, port)
	if len(e.Nodes) == 1 {
		return errors.New(text + "with the removed nodes running, until `chronik-server cluster status` shows one " +
			"voter; then it can run standalone")
	}
	text += "To run it standalone, first remove all other nodes while the cluster is running:"
	left := len(e.Nodes)
	for _, id := range e.Nodes {
		if id != e.Self {
			left--
			text += fmt.Sprintf("\n  %s\n  %s", remedy.SetAllReplicas.With(fmt.Sprint(left)).Line(),
				remedy.RemoveNode.With(fmt.Sprint(id)).Line())
		}
	}
	return fmt.Errorf("%s\nIf the other nodes are lost for good, see %s", text, remedy.PreviewRecover.With(s.DataDir))
}

// formatName is the file that marks a directory as a node's data directory.
const formatName = "format.json"

func formatted(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, formatName))
	return err == nil
}

// forgotten returns the default data directory of the other mode if it has data and that of this mode has
// none: a node that is started in the other mode without --data-dir would silently begin without its
// data. It returns "" if there is none, or if the node joins a cluster, since the old data then belongs
// to another one.
func forgotten(s *config.Settings) string {
	const alone = "./data"
	if s.DataDirGiven || s.Joins() {
		return ""
	}
	if formatted(s.DataDir) {
		return "" // this node has data already
	}
	others := filepath.Join(alone, formatName)
	if s.Mode == config.Standalone {
		others = filepath.Join(alone, "node-*", formatName)
	}
	if found, err := filepath.Glob(others); err == nil && len(found) > 0 {
		return "./" + filepath.Dir(found[0])
	}
	return ""
}
