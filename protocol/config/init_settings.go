package config

import (
	"errors"
	"io/fs"
	"path"
)

// The image's init-scripts creates both files if the user's scripts change settings.
const (
	initSettingsFile = "/opt/bitnami/kafka/config/.init_scripts.properties" // changed settings; removed with the container
	initNeededMarker = ".needs_init_scripts"                                // in the data directory
)

// readInitSettings overrides the config file and Kafka's variables, as init scripts do in Bitnami's image.
func (l *loader) readInitSettings() error {
	if !l.s.InImage {
		return nil
	}
	raw, err := l.given.ReadFile(initSettingsFile)
	if err != nil {
		l.initSettingsErr = err
		return nil
	}
	_, err = l.putFile(initSettingsFile, raw, rankInitScripts)
	return err
}

// requireInitSettings refuses to serve data without the settings of its init scripts, which may include an authorizer.
func (l *loader) requireInitSettings() {
	startedByScript := l.given.Env("IN_INIT_SCRIPTS") != ""
	if l.initSettingsErr == nil || startedByScript {
		return
	}
	marker := path.Join(l.s.DataDir, initNeededMarker)
	if !l.exists(marker) {
		return // an inaccessible data directory is refused later, with better advice
	}
	if !errors.Is(l.initSettingsErr, fs.ErrNotExist) {
		l.fail("cannot read the settings of the init scripts: %w", l.initSettingsErr)
		return
	}
	l.fail("init scripts configure this node, but have not run in this container; mount them at /docker-entrypoint-initdb.d "+
		"and use the image's entry point, or move their settings elsewhere and delete %s", marker)
}

// exists also finds a file that this user cannot read.
func (l *loader) exists(name string) bool {
	_, err := l.given.ReadFile(name)
	if err != nil && l.given.EvalSymlinks != nil {
		_, err = l.given.EvalSymlinks(name)
	}
	return err == nil
}
