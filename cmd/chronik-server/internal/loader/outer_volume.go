package loader

import (
	"errors"
	"fmt"
	"log/slog"
	"path"
	"regexp"
	"strings"

	"chronik/protocol/config"
)

// This file handles a volume further above Kafka's data directory, such as /tmp. It may also be meant for other files,
// so it gets the data only in place of an anonymous volume, which `docker compose down` abandons.

// anonymousSource matches the directories that Docker, Podman and containerd create for an image's VOLUME.
var anonymousSource = regexp.MustCompile(`/[0-9a-f]{64}/_data$|/volumes/[0-9a-f]{64}$`)

// hostTmpSource matches the host's own /tmp, which a reboot may clear, also on macOS and in a Btrfs subvolume.
var hostTmpSource = regexp.MustCompile(`^(/host_mnt)?(/private|/@\w*)?/tmp$`)

// ErrClaimed means that another process has reserved a data directory.
var ErrClaimed = errors.New("another node uses the directory")

// outerPrefix and the node's id name its directory. Nodes may share the volume, and none looks into another id's directory.
const outerPrefix = "chronik-node-"

// holder returns the innermost mount that contains dir, or the zero mount.
func (m mountPoints) holder(dir string) (found mount) {
	for _, x := range m {
		if within(dir, x.point) && len(x.point) >= len(found.point) {
			found = x
		}
	}
	return found
}

// userMounted reports whether the user has asked for the mount.
func (m mount) userMounted() bool { return m.point != "" && !anonymousSource.MatchString(m.source) }

func isOuterDir(dir string) bool { return strings.HasPrefix(path.Base(dir), outerPrefix) }

// outerVolume returns a data directory that would outlast the packaged one, or "".
func (l *loader) outerVolume(points mountPoints, packaged string) string {
	if points.holder(packaged).userMounted() {
		return ""
	}
	for _, dir := range l.outerDirs() {
		if m := points.holder(path.Dir(dir)); m.userMounted() && !m.inMemory && !m.readOnly {
			return dir
		}
	}
	return ""
}

// outerDirs returns this node's possible directories on outer volumes, in order of preference.
func (l *loader) outerDirs() []string {
	id := l.s.NodeID
	if id < 0 {
		id = 1
	}
	name := fmt.Sprint(outerPrefix, id)
	return []string{"/var/lib/" + name, "/tmp/" + name}
}

// warnUnusedOuterData reports data that an earlier container has left on an outer volume. It does not choose that
// directory, which may belong to another node with the same id.
func (l *loader) warnUnusedOuterData() {
	used := path.Clean(l.s.DataDir)
	if path.IsAbs(used) {
		used = l.realPath(used)
	}
	for _, dir := range l.outerDirs() {
		if l.occupied(dir) && l.realPath(dir) != used {
			l.setupIgnored("ignoring existing data for this node id", slog.String("dir", l.s.DataDir), slog.String("unused", dir),
				slog.String(config.AdviceKey, "to use that data instead, restart with CHRONIK_DATA_DIR="+dir+
					"; if no node needs it, delete it and restart"))
		}
	}
}

// claimOuterDir returns the directory of a node whose packaged directory is new: outer if possible, or else packaged.
func (l *loader) claimOuterDir(points mountPoints, packaged, outer string) string {
	advice := "mount a named volume at " + packaged
	occupied := l.occupied(outer)
	if !occupied && (l.rank("data-dir") > 0 || hostTmpSource.MatchString(points.holder(outer).source)) {
		l.warnAnonymous(packaged, outer, advice)
		return packaged
	}
	switch err := l.claim(outer); {
	case errors.Is(err, ErrClaimed):
		advice += ", or give each node that shares the volume its own node.id"
	case err != nil && !occupied:
		advice += "; or, before the first start, " + VolumeRemedy
	default:
		return outer
	}
	l.warnAnonymous(packaged, outer, advice)
	return packaged
}

func (l *loader) claim(dir string) error {
	if l.given.Claim == nil {
		return nil
	}
	return l.given.Claim(dir)
}

func (l *loader) warnAnonymous(packaged, unused, advice string) {
	l.setupIgnored("data is on an anonymous volume, which `docker compose down` abandons", slog.String("dir", packaged),
		slog.String("unused", unused), slog.String(config.AdviceKey, advice))
}
