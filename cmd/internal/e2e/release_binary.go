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
	"slices"
	"testing"

	"github.com/klauspost/compress/zstd"
)

// Release is a released version of the program.
type Release struct {
	commit string
	Level  int // the highest feature level that it supports
}

var (
	FirstRelease  = Release{"ef45ec623ea2759939101fce33cd4034c0ec1b7e", 1}
	SecondRelease = Release{"db87c5c3e2bc19c818e4968ab85dddded58d0643", 3}
	ThirdRelease  = Release{"077e020920f5e871c9ccc12143ae9fa08f70cc6b", 4}
	FourthRelease = Release{"0140cc190891fc16b9f3391e4bb6d6e211e935d8", 5}
	FifthRelease  = Release{"1392f57506f9f1bf186af8db96432872c6866924", 6}
	SixthRelease  = Release{"91449600c5316ca2376da30f297ffaad23439a12", 7}
	Releases      = []Release{FirstRelease, SecondRelease, ThirdRelease, FourthRelease, FifthRelease, SixthRelease}
	LastRelease   = Releases[len(Releases)-1]
)

// ReleasesFrom returns the releases that support a feature level.
func ReleasesFrom(level int) []Release {
	return Releases[slices.IndexFunc(Releases, func(r Release) bool { return r.Level >= level }):]
}

func (r Release) String() string { return r.commit[:7] }

// File returns the path of something that was recorded of the release.
func (r Release) File(name string) string {
	return filepath.Join(Root(), "testdata", "formats", r.String(), name)
}

// build builds the release from git history, if optimized with its CPU profile. The binary stays in the user's cache
// directory.
func (r Release) build(optimized bool) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	cache = filepath.Join(cache, "chronik")
	binary := filepath.Join(cache, "chronik-server-"+r.String())
	profile := "off"
	if optimized {
		binary += "-pgo"
		profile = "cmd/chronik-server/cluster.pgo"
	}
	unlock, err := lockPath(binary)
	if err != nil {
		return "", err
	}
	defer unlock()
	if _, err := os.Stat(binary); err == nil {
		return binary, nil
	}
	source, err := os.MkdirTemp(cache, "source")
	if err != nil {
		return "", err
	}
	defer func() { _ = os.RemoveAll(source) }()
	for _, line := range [][]string{
		{"git", "-C", Root(), "archive", "-o", filepath.Join(source, "source.tar"), r.commit},
		{"tar", "-C", source, "-xf", filepath.Join(source, "source.tar")},
		{"env", "GOGC=400", "go", "-C", source, "build", "-buildvcs=false", "-pgo", profile, "-o", "server", "./cmd/chronik-server"},
	} {
		if out, err := exec.Command(line[0], line[1:]...).CombinedOutput(); err != nil {
			return "", fmt.Errorf("%v: %w\n%s", line, err, out)
		}
	}
	return binary, os.Rename(filepath.Join(source, "server"), binary)
}

func (r Release) Binary(t testing.TB) string {
	t.Helper()
	return r.binary(t, false)
}

// OptimizedBinary is built as `task build` does, so that benchmarks compare like with like.
func (r Release) OptimizedBinary(t testing.TB) string {
	t.Helper()
	return r.binary(t, true)
}

func (r Release) binary(t testing.TB, optimized bool) string {
	t.Helper()
	Needs(t, "git", "tar")
	if exec.Command("git", "cat-file", "-e", r.commit).Run() != nil {
		Unavailable(t, "the git history lacks release "+r.String()+"; run git fetch --unshallow")
	}
	binary, err := r.build(optimized)
	if err != nil {
		t.Fatal(err)
	}
	return binary
}

// FingerprintDir returns the name, modification time and hash of everything in a directory.
func FingerprintDir(t testing.TB, dir string) string {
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

// PackDir writes a directory to a .tar.zst file.
func PackDir(dir, archive string) error {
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

// UnpackDir is the reverse of PackDir.
func UnpackDir(archive, dir string) error {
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
		_, err = io.Copy(sparseWriter{f}, r)
		if err := errors.Join(err, f.Truncate(h.Size), f.Close()); err != nil {
			return fmt.Errorf("writing %s: %w", name, err)
		}
	}
}

// sparseWriter leaves holes for zeros, of which the log's files mostly consist.
type sparseWriter struct{ file *os.File }

func (w sparseWriter) Write(b []byte) (int, error) {
	if bytes.Count(b, []byte{0}) < len(b) {
		return w.file.Write(b)
	}
	_, err := w.file.Seek(int64(len(b)), io.SeekCurrent)
	return len(b), err
}
