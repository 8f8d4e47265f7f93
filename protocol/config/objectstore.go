package config

import (
	"errors"
	"fmt"
	"path"
	"regexp"
	"strings"
	"time"
	"unicode"
)

// Location identifies an object store: a prefix in an S3 bucket or an Azure container, or a local directory.
type Location struct {
	Azure  bool
	Bucket string // or the container; "" for a directory
	Path   string // a prefix without slashes at its ends, or a clean absolute path
	// Account is the storage account on Azure. If it is "", the environment names it.
	Account string
}

var (
	bucketName    = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{1,61}[a-z0-9]$`)
	containerName = regexp.MustCompile(`^[a-z0-9](-?[a-z0-9]){2,}$`)
	// AzureAccountName matches the name of a storage account.
	AzureAccountName = regexp.MustCompile(`^[a-z0-9]{3,24}$`)
	prefixName       = regexp.MustCompile(`^[\w=+@-][\w.=+@-]*$`)
)

// maxPrefix leaves half of S3's 1,024 bytes to keys.
const maxPrefix = 500

// ParseLocation parses s3://BUCKET/PREFIX, az://CONTAINER[@ACCOUNT]/PREFIX or file:///DIR. Its errors do not quote the
// text, which may contain a password by mistake.
func ParseLocation(text string) (Location, error) {
	if dir, ok := strings.CutPrefix(text, "file://"); ok {
		if !path.IsAbs(dir) || path.Clean(dir) == "/" || strings.ContainsFunc(dir, unicode.IsControl) {
			return Location{}, errors.New("invalid directory; use file:///DIR with an absolute path")
		}
		return Location{Path: path.Clean(dir)}, nil
	}
	scheme, rest, _ := strings.Cut(text, "://")
	azure := scheme == "az"
	if !azure && scheme != "s3" {
		return Location{}, errors.New("invalid URL; use s3://BUCKET/PREFIX, az://CONTAINER/PREFIX or file:///DIR, " +
			"and AWS_ENDPOINT_URL for an S3 server's address, such as Google's")
	}
	bucket, prefix, _ := strings.Cut(rest, "/")
	var account string
	if container, name, _ := strings.Cut(bucket, "@"); azure && AzureAccountName.MatchString(name) {
		bucket, account = container, name
	}
	if azure && (len(bucket) > 63 || !containerName.MatchString(bucket)) {
		return Location{}, errors.New("invalid container name; use 3 to 63 lowercase letters, digits and single hyphens. " +
			"The storage account goes in AZURE_STORAGE_ACCOUNT or AZURE_STORAGE_CONNECTION_STRING")
	}
	if !bucketName.MatchString(bucket) {
		return Location{}, errors.New("invalid bucket name; use 3 to 63 lowercase letters, digits, dots and hyphens. " +
			"The server's address goes in AWS_ENDPOINT_URL, keys in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	}
	prefix = strings.TrimRight(prefix, "/")
	if azure && strings.Contains(prefix+"/", "./") { // the service may drop such a dot
		return Location{}, errors.New("invalid prefix; on Azure, no name may end with a dot")
	}
	for name := range strings.SplitSeq(prefix, "/") {
		if (prefix != "" && !prefixName.MatchString(name)) || len(prefix) > maxPrefix {
			return Location{}, errors.New("invalid prefix; use at most 500 letters, digits and ._-=+@ with " +
				"single slashes between names, none of which begins with a dot")
		}
	}
	return Location{Azure: azure, Bucket: bucket, Path: prefix, Account: account}, nil
}

// String returns the canonical URL.
func (l Location) String() string {
	if l.Bucket == "" {
		return "file://" + l.Path
	}
	scheme := "s3://"
	if l.Azure {
		scheme = "az://"
	}
	if l.Account != "" {
		l.Bucket += "@" + l.Account
	}
	return strings.TrimSuffix(scheme+l.Bucket+"/"+l.Path, "/")
}

// Overlaps reports whether two locations are the same, or one lies inside the other.
func (l Location) Overlaps(other Location) bool {
	if l.Account == "" || other.Account == "" { // the environment may name the same one
		l.Account, other.Account = "", ""
	}
	a, b := l.String()+"/", other.String()+"/"
	return strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
}

var restorePoint = regexp.MustCompile(`^\d{8}T\d{6}Z-\w{1,16}$`)

// IsRestorePoint reports whether a text is meant as the id of a restore point, rather than as a time.
func IsRestorePoint(text string) bool { return restorePoint.MatchString(text) }

// ParseRestoreTime parses the time that selects a restore point. A time without a fraction means the end of its
// second, so that a point can be selected by the time that a listing shows.
func ParseRestoreTime(text string) (time.Time, error) {
	t, ok := ParseInstant(text, time.Local)
	if !ok || t.Unix() <= 0 {
		return t, fmt.Errorf("invalid time %q; use the form 2026-05-17T14:30:00Z, or \"2026-05-17 16:30:00\" for "+
			"local time", text)
	}
	if hasSeconds := strings.Count(text, ":") > 1; hasSeconds && t.Nanosecond() == 0 {
		t = t.Add(time.Second - time.Nanosecond)
	}
	return t, nil
}

// CheckRestoreTarget returns an error unless a cluster with its object store at target can be restored from source.
func CheckRestoreTarget(source, target string) error {
	from, err := ParseLocation(source)
	if err != nil {
		return err
	}
	if to, err := ParseLocation(target); err != nil || to.Overlaps(from) {
		return errors.New("the restored cluster needs --object-store with a new prefix, neither inside nor around " +
			"the source")
	}
	return nil
}
