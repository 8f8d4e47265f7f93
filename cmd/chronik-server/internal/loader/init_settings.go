package loader

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
)

// The files of the image's init-scripts.
const (
	initEditedFile   = "/opt/bitnami/kafka/config/server.properties"
	initUneditedFile = "/opt/bitnami/kafka/config/.unedited.properties"     // server.properties before the running scripts
	initSettingsFile = "/opt/bitnami/kafka/config/.init_scripts.properties" // changed settings; removed with the container
	initNeededMarker = ".needs_init_scripts"                                // in the data directory, if scripts change settings
)

// readInitSettings overrides the config file and Kafka's variables, as init scripts do in Bitnami's image.
func (l *loader) readInitSettings() error {
	if !l.s.InImage {
		return nil
	}
	raw, err := l.given.ReadFile(initSettingsFile)
	if err != nil && l.given.Env("IN_INIT_SCRIPTS") != "" {
		l.readEditsSoFar()
		return nil
	}
	if err != nil {
		l.initSettingsErr = err
		return nil
	}
	lines, err := parseProperties(raw)
	if err != nil {
		return fmt.Errorf("%s: %w", initSettingsFile, err)
	}
	l.putLines(initSettingsFile, lines, rankInitScripts)
	return nil
}

// readEditsSoFar configures a node that a script has started. It postpones the periodic retention check, since a later
// script may extend the retention.
func (l *loader) readEditsSoFar() {
	before, beforeErr := l.readLines(initUneditedFile)
	after, afterErr := l.readLines(initEditedFile)
	if beforeErr == nil && afterErr == nil { // the directory may be read-only; readFile reports an invalid config file
		unedited := func(a line) bool {
			return slices.ContainsFunc(before, func(b line) bool { return a.key == b.key && a.value == b.value })
		}
		l.putLines(initEditedFile, slices.DeleteFunc(after, unedited), rankInitScripts)
	}
	l.put("log.retention.check.interval.ms", setting{"3600000", "init scripts", rankInitScripts})
}

func (l *loader) readLines(name string) ([]line, error) {
	raw, err := l.given.ReadFile(name)
	if err != nil {
		return nil, err
	}
	return parseProperties(raw)
}

// requireInitSettings refuses to serve data without the settings of its init scripts, which may include an authorizer.
func (l *loader) requireInitSettings() {
	if l.initSettingsErr == nil {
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
