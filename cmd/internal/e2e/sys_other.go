//go:build !linux

package e2e

import (
	"errors"
	"os"
	"syscall"
)

// The suites beyond Quick need Linux. These functions let the package compile elsewhere.

func dieWithParent() *syscall.SysProcAttr { return nil }

func syncFS(*os.File) error { return errors.ErrUnsupported }

func mountTmpfs(string, string) error { return errors.ErrUnsupported }

func DetachMount(string) error { return errors.ErrUnsupported }

func LimitOpenFiles(int, uint64) error { return errors.ErrUnsupported }
