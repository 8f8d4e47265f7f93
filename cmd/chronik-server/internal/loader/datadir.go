package loader

import (
	"cmp"
	"errors"
	"io/fs"
	"log/slog"
	"path"
	"strconv"

	"chronik/protocol/config"
)

// packagedDirVariable is how an image or a package sets the data directory. Every other setting overrides it.
const packagedDirVariable = "CHRONIK_DEFAULT_DATA_DIR"

// holdsData reports whether a node has used a directory. An error means that this is unknown.
func (l *loader) holdsData(dir string) (bool, error) {
	_, err := l.given.ReadFile(path.Join(dir, "format.json"))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// dataDir chooses the data directory.
func (l *loader) dataDir() {
	s := l.s
	given := l.option("data-dir")
	packaged := l.given.Env(packagedDirVariable)
	kafkaStyle := cmp.Or(l.properties["log.dirs"], l.properties["log.dir"])
	dirs := []string{l.text("data-dir")}
	if given.value != "" && given == kafkaStyle {
		dirs = config.Directories(given.value)
	}
	s.DataDirGiven = given.rank > 0 || packaged != ""
	switch {
	case !s.DataDirGiven && s.Mode == config.RaftCluster:
		s.DataDir = "./data/node-" + strconv.Itoa(int(s.NodeID))
	case given.rank == 0 && s.InImage && packaged != "":
		s.DataDir = l.findVolume(packaged)
	case given.rank == 0:
		s.DataDir = cmp.Or(packaged, "./data")
	case len(dirs) == 0:
		l.fail(emptyText, given.origin)
	case s.InImage && packaged != "" && l.ignoresLogDirs(packaged, given, dirs):
		s.DataDir = l.findVolume(packaged)
	case packaged != "" && given.rank < rankEnv && l.staysInPackagedDir(packaged, given, dirs):
		s.DataDir = packaged
	default:
		s.DataDir = l.chooseDirectory(given, dirs)
	}
	if s.InImage {
		l.checkVolume(packaged)
		l.warnUnusedOuterData()
	}
	// Overriding a file on the command line is deliberate. Other conflicts may come from an image or a chart.
	deliberate := kafkaStyle.rank == rankFile && given.rank > rankEnv
	if kafkaStyle.value != "" && kafkaStyle.rank < given.rank && !deliberate &&
		!config.ContainsDir(config.Directories(kafkaStyle.value), s.DataDir) {
		l.notice(slog.LevelWarn, "setting is overridden by "+given.origin, slog.String("setting", kafkaStyle.origin),
			slog.String("dir", s.DataDir))
	}
}

// staysInPackagedDir reports whether the node's data is in the packaged directory, which older images ranked above
// Kafka's variables and the config file.
func (l *loader) staysInPackagedDir(packaged string, given setting, dirs []string) bool {
	if config.ContainsDir(dirs, packaged) {
		return false
	}
	used, err := l.holdsData(packaged)
	if err != nil {
		l.fail("cannot tell whether %s holds this node's data: %w; make it readable, or choose the directory with "+
			"CHRONIK_DATA_DIR", packaged, err)
	}
	if !used {
		return false
	}
	for _, dir := range dirs {
		if also, _ := l.holdsData(dir); also {
			l.fail("%s: both %s and %s hold a node's data; choose one with CHRONIK_DATA_DIR", given.origin, dir, packaged)
		}
	}
	l.notice(slog.LevelWarn, "ignoring setting: the node's data is in the default directory",
		slog.String("setting", given.origin), slog.String("dir", packaged),
		slog.String(config.AdviceKey, "stop the node and move everything in "+packaged+" to "+dirs[0]+
			"; unless "+packaged+" is a named volume, do so before the container is removed"))
	return true
}

// chooseDirectory returns the only entry of dirs, or else the one that holds the node's data. Among several it never
// picks an empty one, since the disk with the data may merely be unmounted.
func (l *loader) chooseDirectory(given setting, dirs []string) string {
	if len(dirs) == 1 {
		return dirs[0]
	}
	var used []string
	var unreadable error
	for _, dir := range dirs {
		ok, err := l.holdsData(dir)
		if ok {
			used = append(used, dir)
		}
		unreadable = cmp.Or(unreadable, err)
	}
	switch {
	case len(used) == 1:
		l.notice(slog.LevelWarn, "a node has one data directory; ignoring the others",
			slog.String("setting", given.origin), slog.String("dir", used[0]), slog.String(config.AdviceKey, "list only "+used[0]))
		return used[0]
	case len(used) > 1:
		l.fail("%s: both %s and %s hold a node's data; list only one", given.origin, used[0], used[1])
	case unreadable != nil:
		l.fail("%s: cannot tell which directory holds this node's data: %w; make it readable", given.origin, unreadable)
	default:
		l.fail("%s: a node has one data directory, and none of these holds its data. If the node has run before, "+
			"mount its disk; if it is new, list only one, such as %s", given.origin, dirs[0])
	}
	return ""
}

// checkCordon warns about an invalid cordoned.log.dirs. It does not fail, since earlier releases accepted any value.
func (l *loader) checkCordon() {
	given := l.properties[config.CordonedLogDirs]
	if err := config.CheckCordonedDirs(given.value, l.s.DataDir); err != nil {
		l.notice(slog.LevelWarn, "ignoring unknown cordoned directory", slog.String("setting", given.origin),
			slog.String(config.AdviceKey, err.Error()))
	}
}
