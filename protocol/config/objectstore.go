package config

import (
	"errors"
	"path"
	"regexp"
	"strings"
	"unicode"
)

func (l *loader) objectStore() {
	l.s.ObjectStoreInstanceRole = l.boolean("object-store-instance-role")
	text := l.text("object-store")
	if text == "" {
		return
	}
	location, err := ParseLocation(text)
	if err != nil {
		l.fail("%s: %v", l.option("object-store").origin, err)
		return
	}
	l.s.ObjectStore = location.String()
}

// Location is a prefix in a bucket, or a directory.
type Location struct {
	Bucket string // "" for a directory
	Path   string // a prefix without slashes at its ends, or a clean absolute path
}

var (
	bucketName = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{1,61}[a-z0-9]$`)
	prefixName = regexp.MustCompile(`^[\w=+@-][\w.=+@-]*$`)
)

// maxPrefix leaves half of S3's 1,024 bytes to keys.
const maxPrefix = 500

// ParseLocation parses s3://BUCKET/PREFIX or file:///DIR. Its errors do not quote the text, which may contain a
// password by mistake.
func ParseLocation(text string) (Location, error) {
	if dir, ok := strings.CutPrefix(text, "file://"); ok {
		if !path.IsAbs(dir) || path.Clean(dir) == "/" || strings.ContainsFunc(dir, unicode.IsControl) {
			return Location{}, errors.New("invalid directory; use file:///DIR with an absolute path")
		}
		return Location{Path: path.Clean(dir)}, nil
	}
	rest, ok := strings.CutPrefix(text, "s3://")
	if !ok {
		return Location{}, errors.New("invalid URL; use s3://BUCKET/PREFIX or file:///DIR, " +
			"and AWS_ENDPOINT_URL for a server's address")
	}
	bucket, prefix, _ := strings.Cut(rest, "/")
	if !bucketName.MatchString(bucket) {
		return Location{}, errors.New("invalid bucket name; use 3 to 63 lowercase letters, digits, dots and hyphens. " +
			"The server's address goes in AWS_ENDPOINT_URL, keys in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	}
	prefix = strings.TrimRight(prefix, "/")
	for name := range strings.SplitSeq(prefix, "/") {
		if prefix != "" && !prefixName.MatchString(name) || len(prefix) > maxPrefix {
			return Location{}, errors.New("invalid prefix; use at most 500 letters, digits and ._-=+@ with " +
				"single slashes between names, none of which begins with a dot")
		}
	}
	return Location{Bucket: bucket, Path: prefix}, nil
}

// String returns the canonical URL.
func (l Location) String() string {
	if l.Bucket == "" {
		return "file://" + l.Path
	}
	return strings.TrimSuffix("s3://"+l.Bucket+"/"+l.Path, "/")
}

// Overlaps reports whether two locations are the same, or one lies inside the other.
func (l Location) Overlaps(other Location) bool {
	a, b := l.String()+"/", other.String()+"/"
	return strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
}
