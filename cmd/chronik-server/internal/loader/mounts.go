package loader

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path"
	"slices"
	"strings"

	"chronik/protocol/config"
)

// This file finds the volumes and files that a setup for one of Kafka's images mounts into the container.

// imageVariable is set by the container image. Elsewhere the paths below may belong to an installation of Kafka.
const imageVariable = "CHRONIK_IN_IMAGE"

// kafkaVolumes are the default data directories of Kafka's images, each with the outermost mount point that is meant
// for it.
var kafkaVolumes = []struct{ dir, top string }{
	{"/var/lib/kafka/data", "/var/lib/kafka"},
	{"/bitnami/kafka/data", "/bitnami"},
	{"/tmp/kraft-combined-logs", "/tmp/kraft-combined-logs"},
	{"/tmp/kafka-logs", "/tmp/kafka-logs"},
}

// VolumeRemedy says how to give the process access to a volume.
const VolumeRemedy = "give the volume to the container's user (`chown -R 65532:65532` " +
	"on the host, or securityContext.fsGroup in Kubernetes), or run the container as its owner (--user)"

// mountedFile returns the first of some files that exists in the image, or "".
func (l *loader) mountedFile(names ...string) string {
	if !l.s.InImage {
		return ""
	}
	for _, name := range names {
		_, err := l.given.ReadFile(name)
		if err == nil {
			return name
		}
		if !errors.Is(err, fs.ErrNotExist) {
			l.fail("cannot read mounted settings: %w; %s", err, VolumeRemedy)
			break
		}
	}
	return ""
}

// findConfigFile selects a mounted config file, unless --config is set.
func (l *loader) findConfigFile() {
	if l.rank("config") > 0 {
		return
	}
	names := append(l.bitnamiPaths("server.properties"), "/mnt/shared/config/server.properties",
		"/opt/kafka/config/server.properties", "/etc/kafka/docker/server.properties", "/etc/kafka/kafka.properties")
	if name := l.mountedFile(names...); name != "" {
		l.options["config"] = setting{name, "mounted config file", rankFile}
	}
}

type mount struct {
	point              string
	source             string // the mounted directory, within its file system
	readOnly, inMemory bool
}

// mountPoints are those of the container, apart from its root.
type mountPoints []mount

func within(dir, top string) bool { return strings.HasPrefix(dir+"/", top+"/") }

func (l *loader) mountPoints() (points mountPoints, err error) {
	text, err := l.given.ReadFile("/proc/self/mountinfo")
	for line := range strings.Lines(string(text)) {
		if f := strings.Fields(line); len(f) > 5 && f[4] != "/" {
			points = append(points, mount{point: strings.ReplaceAll(f[4], `\040`, " "), source: f[3],
				readOnly: strings.HasPrefix(f[5], "ro"), inMemory: strings.Contains(line, " - tmpfs ")})
		}
	}
	return points, err
}

// cover reports whether dir is on a mount at or below top. An empty top is the root.
func (m mountPoints) cover(dir, top string) bool {
	return slices.ContainsFunc(m, func(x mount) bool { return within(dir, x.point) && within(x.point, top) })
}

// imageDirs returns the directories, other than the packaged one, that findVolume may have chosen.
func (l *loader) imageDirs(packaged string) (dirs []string) {
	for _, v := range kafkaVolumes {
		dirs = append(dirs, v.dir)
	}
	if last, _ := l.volumePointer(packaged); isOuterDir(last) && !l.occupied(packaged) {
		dirs = append(dirs, last)
	}
	return dirs
}

// findVolume returns the data directory of a container whose settings name none: the one with a node's data; or else
// one with other data, which the start then refuses; or else the mounted one; or else one on an outer volume; or else
// the packaged one.
func (l *loader) findVolume(packaged string) string {
	points, unknown := l.mountPoints()
	dirs := []string{packaged}
	var own, occupied, mounted []string
	for _, dir := range l.imageDirs(packaged) {
		if !config.ContainsDir(dirs, dir) {
			dirs = append(dirs, dir)
		}
	}
	for _, v := range kafkaVolumes {
		if points.cover(v.dir, v.top) {
			mounted = append(mounted, v.dir)
		}
	}
	for _, dir := range dirs {
		used, err := l.holdsData(dir)
		if used {
			own = append(own, dir)
		} else if err != nil {
			unknown = fmt.Errorf("%w; %s", err, VolumeRemedy)
		}
		if l.occupied(dir) {
			occupied = append(occupied, dir)
		}
	}
	outer := l.outerVolume(points, packaged)
	switch {
	case len(own) > 1:
		l.fail("both %s and %s hold a node's data; choose one with CHRONIK_DATA_DIR", own[0], own[1])
	case len(own) == 1:
		if len(mounted) > 0 && !config.ContainsDir(mounted, own[0]) {
			l.notice(slog.LevelWarn, "ignoring the volume at "+mounted[0]+": the node's data is elsewhere",
				slog.String("dir", own[0]), slog.String(config.AdviceKey, "keep "+own[0]+" on a named volume, and unmount the other"))
		} else if own[0] == packaged && outer != "" {
			l.warnAnonymous(packaged, outer, "stop the node, copy its data to a named volume, and mount that at "+packaged)
		}
		if isOuterDir(own[0]) {
			_ = l.claim(own[0]) // keeps new nodes away; if one is there already, the start fails on the directory's lock
		}
		return own[0]
	case unknown != nil:
		l.fail("cannot tell which volume holds this node's data: %w", unknown)
	case len(occupied) > 0:
		return occupied[0]
	case len(mounted) > 1:
		l.fail("volumes are mounted for both %s and %s; choose one with KAFKA_LOG_DIRS", mounted[0], mounted[1])
	case len(mounted) == 0 && outer != "":
		mounted = []string{l.claimOuterDir(points, packaged, outer)}
	}
	dir := cmp.Or(append(mounted, packaged)...)
	l.checkVolumePointer(packaged, dir)
	return dir
}

// volumePointerName is a file in the packaged directory that names the data directory, if that is on another volume.
// Compose hands the packaged directory's anonymous volume on to a container's replacement.
const volumePointerName = "chronik-data-dir"

// volumePointer returns the data directory that the node has recorded, or "".
func (l *loader) volumePointer(packaged string) (string, error) {
	text, err := l.given.ReadFile(path.Join(packaged, volumePointerName))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return strings.TrimSpace(string(text)), err
}

// checkVolumePointer refuses to fall back to an empty directory if the node has had its data in another, or on an outer
// volume that has been cleared since.
func (l *loader) checkVolumePointer(packaged, empty string) {
	switch last, err := l.volumePointer(packaged); {
	case err != nil:
		l.fail("cannot tell which volume holds this node's data: %w", err)
	case isOuterDir(last):
		l.fail("this node's data was in %s, but is missing; mount or restore that volume, or set CHRONIK_DATA_DIR=%s to "+
			"start empty", last, packaged)
	case last != "" && last != empty:
		l.fail("this node's data was in %s, but it would start empty in %s; mount that volume and name it in "+
			"log.dirs, or set CHRONIK_DATA_DIR=%[2]s to start empty", last, empty)
	}
}

// occupied reports whether a directory may hold the data of a node or of Kafka.
func (l *loader) occupied(dir string) bool {
	return slices.ContainsFunc([]string{"format.json", "meta.properties"}, func(name string) bool {
		_, err := l.given.ReadFile(path.Join(dir, name))
		return !errors.Is(err, fs.ErrNotExist)
	})
}

// ignoresLogDirs reports whether findVolume overrides a log.dirs that holds no data. It does if the node's data is in
// one of imageDirs, or if the packaged directory is on a volume and log.dirs is not. Setups for earlier images, which
// ignored log.dirs, mount only the packaged directory.
func (l *loader) ignoresLogDirs(packaged string, given setting, dirs []string) bool {
	if given.rank >= rankEnv || slices.ContainsFunc(dirs, l.occupied) {
		return false
	}
	for _, dir := range l.imageDirs(packaged) {
		if used, _ := l.holdsData(dir); used {
			l.notice(slog.LevelWarn, "ignoring setting: the node's data is elsewhere", slog.String("setting", given.origin),
				slog.String("dir", dir), slog.String(config.AdviceKey, "remove the setting, or stop the node and move its data"))
			return true
		}
	}
	if !l.lacksVolume(dirs...) || l.lacksVolume(packaged) {
		return false
	}
	l.notice(slog.LevelWarn, "ignoring setting: its directory is not on a volume", slog.String("setting", given.origin),
		slog.String(config.AdviceKey, "if the node has had a volume there, mount it; otherwise remove the setting, and keep "+
			"the data directory on a named volume"))
	return true
}

// lacksVolume reports whether all dirs are known to be on the container's own file system.
func (l *loader) lacksVolume(dirs ...string) bool {
	points, err := l.mountPoints()
	return err == nil && !slices.ContainsFunc(dirs, func(dir string) bool {
		return !path.IsAbs(dir) || points.cover(l.realPath(path.Clean(dir)), "")
	})
}

// realPath resolves the symbolic links, such as /var/run, in the part of an absolute path that exists.
func (l *loader) realPath(name string) string {
	if l.given.EvalSymlinks == nil || name == "/" {
		return name
	}
	if resolved, err := l.given.EvalSymlinks(name); err == nil {
		return resolved
	}
	return path.Join(l.realPath(path.Dir(name)), path.Base(name))
}

// checkVolume warns if the data would be removed with the container. If the packaged directory is on a volume but the
// data is elsewhere, it sets VolumePointer, so that the node records where.
func (l *loader) checkVolume(packaged string) {
	if l.lacksVolume(l.s.DataDir) {
		l.notice(slog.LevelWarn, "data directory is not on a volume and will be removed with the container",
			slog.String("dir", l.s.DataDir), slog.String(config.AdviceKey, "mount a volume there"))
	} else if packaged != "" && !l.lacksVolume(packaged) && path.Clean(l.s.DataDir) != path.Clean(packaged) {
		l.s.VolumePointer = path.Join(packaged, volumePointerName)
	}
}
