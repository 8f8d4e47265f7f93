package iceberg

import (
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"strconv"
	"strings"
)

// Files is a table's directory. Its methods block.
type Files interface {
	Read(name string) ([]byte, error)
	Write(name string, data []byte) error
}

// MaxFileSize is the largest size of a metadata file, manifest list or manifest.
const MaxFileSize = 16 << 20

// ErrCorrupt means that a metadata file, manifest list or manifest was read, but is invalid.
var ErrCorrupt = errors.New("corrupt table metadata")

const (
	versionDigits = 12
	randomDigits  = 24

	dataExt     = ".parquet"
	manifestExt = ".avro"
	listExt     = ".list.avro"
	sidecarExt  = ".sidecar"
	metadataExt = ".metadata.json"
)

// DataFileName returns a new name for a data file that the commit of this version is to add.
func DataFileName(version int64, r *rand.Rand) string {
	return fileName(version, r.Uint64(), r.Uint32(), dataExt)
}

func fileName(version int64, random uint64, sum uint32, ext string) string {
	return fmt.Sprintf("%0*d-%016x%08x%s", versionDigits, version, random, sum, ext)
}

// ParseName returns the version for which a file was written, and whether it is a metadata file.
// ok is false for a name that this package did not make.
func ParseName(name string) (version int64, metadata, ok bool) {
	version, ext := splitName(name)
	return version, ext == metadataExt, ext != ""
}

// splitName returns a file name's version and extension. ext is "" for a name that this package did not generate.
func splitName(name string) (version int64, ext string) {
	const stem = versionDigits + 1 + randomDigits
	if len(name) < stem || name[versionDigits] != '-' || strings.Trim(name[versionDigits+1:stem], "0123456789abcdef") != "" {
		return 0, ""
	}
	n, err := strconv.ParseUint(name[:versionDigits], 10, 63)
	ext = name[stem:]
	known := ext == dataExt || ext == manifestExt || ext == listExt || ext == sidecarExt || ext == metadataExt
	if err != nil || !known {
		return 0, ""
	}
	return int64(n), ext
}

// After returns a name that sorts after all names of this version, and before those of the next.
func After(version int64) string { return fmt.Sprintf("%0*d_", versionDigits, version) }

func baseName(path string) string { return path[strings.LastIndexByte(path, '/')+1:] }

func joinPath(location, name string) string { return strings.TrimSuffix(location, "/") + "/" + name }

func hasExt(name, want string) bool {
	_, ext := splitName(name)
	return ext == want
}

// FileError is the failure to read or decode one file.
type FileError struct {
	Name string
	Err  error
}

func (e *FileError) Error() string { return fmt.Sprintf("reading %s: %v", e.Name, e.Err) }

func (e *FileError) Unwrap() error { return e.Err }

func corrupt(name string, err error) error {
	return &FileError{name, fmt.Errorf("%w: %w", ErrCorrupt, err)}
}

// readFile reads a file and verifies the checksum in its name. Neither JSON nor Avro has one, and a flipped bit in a
// path would have a live file deleted.
func readFile(files Files, name string) ([]byte, error) {
	data, err := files.Read(name)
	if err != nil {
		return nil, &FileError{name, err}
	}
	if !strings.Contains(name, fmt.Sprintf("%08x.", crc32.ChecksumIEEE(data))) {
		return nil, corrupt(name, errors.New("checksum mismatch"))
	}
	return data, nil
}

func writeFile(files Files, signature string, version int64, r *rand.Rand, ext string, data []byte) (name string, err error) {
	name = Sign(fileName(version, r.Uint64(), crc32.ChecksumIEEE(data), ext), signature)
	if len(data) > MaxFileSize {
		return "", fmt.Errorf("%s would have %d bytes; the limit is %d", name, len(data), MaxFileSize)
	}
	if err := files.Write(name, data); err != nil {
		return "", fmt.Errorf("writing %s: %w", name, err)
	}
	return name, nil
}
