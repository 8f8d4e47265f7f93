package config

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
)

// initSettingsName is the file in which the image saves the settings of its init scripts. It belongs to the data
// directory, so it applies however the container is started, and whatever else is mounted.
const initSettingsName = ".init_scripts.properties"

// newNodeLoader returns a loader that also reads the init scripts' settings, if there are any.
func newNodeLoader(g Given) *loader {
	if g.Env(imageVariable) != "true" {
		return newLoader(g)
	}
	g.ReadFile = readOnce(g.ReadFile) // the search loads the settings again, and a file may be a pipe
	l := newLoader(g)
	l.initSettings = findInitSettings(g, "")
	if l.initSettings != "" {
		// The scripts may have moved the data. Then the first copy only leads to the one that is with the data.
		l.initSettings = findInitSettings(g, l.initSettings)
	}
	return l
}

// findInitSettings returns the file in the data directory that g and the known file select, or else the known file.
func findInitSettings(g Given, known string) string {
	g.Claim = nil
	probe := newLoader(g)
	probe.initSettings = known
	dir, err := probe.loadDataDir()
	dirs := []string{dir}
	if err != nil || isOuterDir(dir) { // the node may end up in the packaged directory
		dirs = append(dirs, g.Env(packagedDirVariable))
	}
	for _, dir := range dirs {
		if dir == "" {
			continue
		}
		if _, err := probe.holdsData(dir); err != nil {
			continue // no node starts in an unreadable directory, and that refusal has better advice
		}
		name := path.Join(dir, initSettingsName)
		if _, err := g.ReadFile(name); !errors.Is(err, fs.ErrNotExist) {
			return name
		}
	}
	return known
}

// readInitSettings follows readFile, so that the scripts override the config file.
func (l *loader) readInitSettings() error {
	if l.initSettings == "" {
		return nil
	}
	raw, err := l.given.ReadFile(l.initSettings)
	if err != nil {
		return fmt.Errorf("cannot read the settings of the init scripts: %w; %s", err, VolumeRemedy)
	}
	return l.putFile(l.initSettings, raw)
}

// readOnce caches the successful results of read.
func readOnce(read func(string) ([]byte, error)) func(string) ([]byte, error) {
	files := map[string][]byte{}
	return func(name string) ([]byte, error) {
		if raw, ok := files[name]; ok {
			return raw, nil
		}
		raw, err := read(name)
		if err == nil {
			files[name] = raw
		}
		return raw, err
	}
}
