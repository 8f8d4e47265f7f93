package accesscmd

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"

	"chronik/cmd/chronik-server/credentials"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/keystore"
)

// recoverDir recreates the lost directory of a secured cluster. It first tests the login from a temporary directory, and
// writes the real files only if that succeeds.
func (s *securer) recoverDir(caName, passwordName string) error {
	password, err := credentials.ReadPassword(passwordName)
	if err != nil {
		return term.Usage("--password-file: %v", err)
	}
	store, readErr := os.ReadFile(caName)
	certificates, err := keystore.Certificates(store, "")
	if err = cmp.Or(readErr, err); err != nil {
		return term.Usage("--ca: %v", err)
	}
	var trusted []byte
	for _, c := range certificates {
		trusted = append(trusted, certificatePEM(c.Raw)...)
	}
	d := s.dir
	if err := os.MkdirAll(d.path, 0o700); err != nil {
		return fmt.Errorf("--dir: %w", err)
	}
	trial := &securityDir{progress: secureProgress{Administrator: s.admin, Enabled: true}}
	if trial.path, err = os.MkdirTemp(d.path, ".new-"); err != nil {
		return fmt.Errorf("--dir: %w", err)
	}
	defer func() { _ = os.RemoveAll(trial.path) }()
	fill := func(d *securityDir) error {
		return cmp.Or(d.write(caFile, trusted, os.Rename), d.write(s.admin+".password", []byte(password+"\n"), os.Rename))
	}
	if err := fill(trial); err != nil {
		return fmt.Errorf("--dir: %w", err)
	}
	s.dir = trial
	v, err := s.survey()
	s.dir = d
	if err != nil {
		return fmt.Errorf("check --admin, --ca and --password-file: %w", err)
	}
	if admin := v.nodes[0].Administrator; admin != "" && admin != s.admin {
		return term.Usage("--admin: the cluster's administrator is %q", admin)
	}
	trial.progress.ClusterID = v.nodes[0].ClusterID
	if err := cmp.Or(fill(d), d.save(trial.progress), syncDirectory(filepath.Dir(d.path))); err != nil {
		return fmt.Errorf("--dir: %w", err)
	}
	s.Say("Recovered %s without %s, which no node gives out. It is in each node's settings or its security.json.",
		s.dirFlag, secretFile)
	return nil
}

// followRestore updates the directory after a restore, when the cluster has the same CA and administrator but a different id.
func (s *securer) followRestore(v *survey) error {
	p := s.dir.progress
	if p.ClusterID == v.nodes[0].ClusterID {
		return nil
	}
	if err := s.dir.rewriteClientFiles(v.addrs()); err != nil {
		return fmt.Errorf("--dir: %w", err)
	}
	s.Say("The client files now lead to cluster %s instead of %s; one was restored from the other.",
		v.nodes[0].ClusterID, p.ClusterID)
	p.ClusterID = v.nodes[0].ClusterID
	return s.dir.save(p)
}
