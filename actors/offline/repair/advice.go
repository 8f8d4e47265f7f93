package repair

import (
	"errors"
	"fmt"
	"strings"
	"syscall"

	"chronik/actors/node/health/remedy"
	"chronik/protocol/config"
	"chronik/wal"
)

// ExportHint says how to get records out of a directory that cannot be used.
var ExportHint = remedy.Export.With().String() + " exports the records that are readable"

// rescueHint says how to repair a directory on a disk with unreadable sectors.
var rescueHint = "Copy the files to a healthy disk with a tool that skips unreadable sectors, such as ddrescue, " +
	"and run " + remedy.PreviewRepair.With().String() + " on the copy"

// Advice returns what to do about a data directory that is corrupt or unreadable, to be appended to the error. It
// is "" for other errors.
func Advice(err error, mode config.Mode, dir string) string {
	var corrupt *wal.CorruptionError
	switch {
	case errors.Is(err, wal.ErrUnknownVersion):
		return "\nA newer release wrote this directory; start that release. If none did, the file is corrupt. " +
			replaceDirectory(mode)
	case errors.As(err, &corrupt), errors.Is(err, wal.ErrMissingFile):
		return "\n" + remedy.PreviewRepair.With(dir).String() +
			" shows what is lost; with --accept-data-loss it keeps everything else. Or:\n" +
			replaceDirectory(mode)
	case errors.Is(err, syscall.EIO):
		return "\nThe disk reports errors; replace it. " + rescueHint + ". Or:\n" + replaceDirectory(mode)
	}
	return ""
}

func replaceDirectory(mode config.Mode) string {
	text := "Restore the directory from a backup. Without one, "
	if mode == config.RaftCluster {
		text = "If the other nodes have a majority, move the directory aside and start this node with an empty " +
			"one: it copies its data from them. After `cluster secure` it needs CHRONIK_CLUSTER_SECRET for that, from " +
			"the file cluster.secret. Without a majority, restore a backup, or "
	}
	return text + ExportHint + "; see `chronik-server help recovery`."
}

// exportAdvice lists the export commands to run before a node rejoins. Partitions without another replica start empty after
// a rejoin, although this directory still holds their records.
func (p *Plan) exportAdvice() string {
	var commands strings.Builder
	for _, x := range p.Partitions {
		if x.Replicas == 1 && x.End > 0 {
			commands.WriteString("  " + remedy.Export.With(p.o.Dir, x.Name).Line() + "\n")
		}
	}
	if commands.Len() == 0 {
		return ""
	}
	return fmt.Sprintf("Partitions without another replica will start empty. After the repair and before the start, save "+
		"the output of\n%sOnce they have a leader again, pass it to %s.\n", &commands, remedy.Import.With())
}
