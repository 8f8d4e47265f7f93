package netio

import (
	"fmt"
	"io"
	"os"
)

// maxFile bounds a file that a setting names. A store with all public CAs has some 200 KiB.
const maxFile = 4 << 20

// ReadFile implements Env.ReadFile. It refuses pipes and devices, which could block for ever.
func ReadFile(name string) ([]byte, error) {
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", name)
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	return readAtMost(f, name)
}

func readAtMost(r io.Reader, name string) ([]byte, error) {
	b, err := io.ReadAll(io.LimitReader(r, maxFile+1))
	if len(b) > maxFile {
		return nil, fmt.Errorf("%s has more than %d MiB", name, maxFile>>20)
	}
	return b, err
}
