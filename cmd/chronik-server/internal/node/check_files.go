package node

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"chronik/actors/netio"
	"chronik/actors/objectstore/restorepoint"
	"chronik/protocol/config"
)

// checkFiles checks the files that prepare has not opened. It fails for those that the node will need.
func (n *server) checkFiles() error {
	s := n.settings
	cfg, err := config.EffectiveBroker(s, nil, nil)
	if err != nil {
		return err
	}
	n.warnOfUnreadableFiles()
	var problems []error
	if err := checkAppendable(s.DataDir, cfg.Access.AuditFile); err != nil {
		problems = append(problems, fmt.Errorf("audit.log.file: %w", err))
	}
	if _, err := restorepoint.ReadKey(netio.ReadFile, cfg.Backup.KeyFile); err != nil {
		problems = append(problems, fmt.Errorf("backup.encryption.key.file: %w", err))
	}
	return errors.Join(problems...)
}

// warnOfUnreadableFiles covers the files that a node may never read: token files, which another program may write
// later, and those of features that are off. An earlier step has failed if one is in use.
func (n *server) warnOfUnreadableFiles() {
	s := n.settings
	files := map[string][]string{"--console-registry-config": {s.ConsoleRegistryConfig},
		"--initial-users-file": {s.InitialUsersFile}, "--link-token-files": s.LinkTokenFiles}
	for setting, value := range s.Kafka {
		if strings.HasSuffix(setting, ".location") {
			files[setting] = []string{value}
		} else if u, err := url.Parse(value); err == nil && u.Scheme == "file" && strings.HasSuffix(setting, ".jwks.endpoint.url") {
			files[setting] = []string{u.Path + u.Opaque}
		}
	}
	for _, setting := range slices.Sorted(maps.Keys(files)) {
		for _, name := range files[setting] {
			if name == "" {
				continue
			}
			if _, err := netio.ReadFile(name); err != nil {
				n.log.Warn("cannot read an optional file", "setting", setting, "error", err)
			}
		}
	}
}

// checkAppendable returns an error unless a file, if one is named, can be opened for writing or created. It changes nothing.
func checkAppendable(dir, name string) error {
	if name == "" {
		return nil
	}
	if !filepath.IsAbs(name) {
		name = filepath.Join(dir, name)
	}
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err == nil {
		return f.Close()
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := checkWritable(filepath.Dir(name)); err != nil {
		return &fs.PathError{Op: "create", Path: name, Err: err}
	}
	return nil
}
