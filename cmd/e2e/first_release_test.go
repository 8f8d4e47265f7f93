package e2e

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/klauspost/compress/zstd"
)

// firstRelease is the commit of the first release.
const firstRelease = "ef45ec623ea2759939101fce33cd4034c0ec1b7e"

// buildFirstRelease builds the first release from git history. The binary stays in the user's cache directory.
var buildFirstRelease = sync.OnceValues(func() (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	cache = filepath.Join(cache, "chronik")
	binary := filepath.Join(cache, "chronik-server-"+firstRelease[:7])
	if _, err := os.Stat(binary); err == nil {
		return binary, nil
	}
	if err := os.MkdirAll(cache, 0o755); err != nil {
		return "", err
	}
	source, err := os.MkdirTemp(cache, "source")
	if err != nil {
		return "", err
	}
	defer func() { _ = os.RemoveAll(source) }()
	for _, line := range [][]string{
		{"git", "-C", "../..", "archive", "-o", filepath.Join(source, "source.tar"), firstRelease},
		{"tar", "-C", source, "-xf", filepath.Join(source, "source.tar")},
		{"go", "-C", source, "build", "-buildvcs=false", "-o", "server", "./cmd/chronik-server"},
	} {
		if out, err := exec.Command(line[0], line[1:]...).CombinedOutput(); err != nil {
			return "", fmt.Errorf("%v: %w\n%s", line, err, out)
		}
	}
	return binary, os.Rename(filepath.Join(source, "server"), binary)
})

func firstReleaseBinary(t testing.TB) string {
	t.Helper()
	needs(t, "git", "tar")
	if exec.Command("git", "cat-file", "-e", firstRelease).Run() != nil {
		unavailable(t, "the git history lacks the first release; run git fetch --unshallow")
	}
	binary, err := buildFirstRelease()
	if err != nil {
		t.Fatal(err)
	}
	return binary
}

// fingerprintDir returns the name, modification time and hash of everything in a directory.
func fingerprintDir(t testing.TB, dir string) string {
	t.Helper()
	var out bytes.Buffer
	err := filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		var data []byte
		if !d.IsDir() {
			data, err = os.ReadFile(name)
		}
		fmt.Fprintf(&out, "%s %d %x\n", name, info.ModTime().UnixNano(), sha256.Sum256(data))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return out.String()
}

// packDir writes a directory to a .tar.zst file.
func packDir(dir, archive string) error {
	var out bytes.Buffer
	z, err := zstd.NewWriter(&out, zstd.WithEncoderLevel(zstd.SpeedBestCompression))
	if err != nil {
		return err
	}
	w := tar.NewWriter(z)
	if err := errors.Join(w.AddFS(os.DirFS(dir)), w.Close(), z.Close()); err != nil {
		return err
	}
	return os.WriteFile(archive, out.Bytes(), 0o644)
}

// unpackDir is the reverse of packDir.
func unpackDir(archive, dir string) error {
	packed, err := os.ReadFile(archive)
	if err != nil {
		return err
	}
	z, err := zstd.NewReader(bytes.NewReader(packed))
	if err != nil {
		return err
	}
	defer z.Close()
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		name := filepath.Join(dir, h.Name)
		if h.Typeflag == tar.TypeDir {
			if err := os.MkdirAll(name, 0o755); err != nil {
				return err
			}
			continue
		}
		f, err := os.Create(name)
		if err != nil {
			return err
		}
		if _, err = io.Copy(f, r); errors.Join(err, f.Close()) != nil {
			return fmt.Errorf("writing %s: %w", name, err)
		}
	}
}
