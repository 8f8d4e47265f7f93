package backend

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"

	"chronik/actors/objectstore"
	"chronik/protocol/config"
)

// Options says how stores are reached. The zero value is that of a node without further options.
type Options struct {
	// InstanceRole allows requests to the cloud's metadata service if there are no other credentials.
	InstanceRole bool
	// Getenv, if set, replaces os.Getenv.
	Getenv func(name string) string
	// Dial, if set, makes all connections.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// Open returns the store at a URL. It is an objectstore.Opener.
func (o Options) Open(url string) (objectstore.Store, error) {
	location, err := config.ParseLocation(url)
	if err != nil {
		return nil, err
	}
	if location.Bucket == "" {
		return &dirStore{path: location.Path}, nil
	}
	if o.Getenv == nil {
		o.Getenv = os.Getenv
	}
	if location.Azure {
		s, err := openAzure(location, o)
		if err != nil { // classified, since a running node may open the source of a restore
			return nil, fmt.Errorf("%w: %w", objectstore.ErrMisconfigured, err)
		}
		return s, nil
	}
	return openS3(location, o)
}

// NewClient returns a node's Env.Objects, which is nil if its settings name no object store. It replaces
// s.RestoreFrom by its objectstore.FullURL.
func NewClient(s *config.Settings) (*objectstore.Client, error) {
	if s.ObjectStore == "" {
		return nil, nil
	}
	if dir, err := filepath.Abs(s.DataDir); err == nil && strings.HasPrefix(s.ObjectStore+"/", "file://"+dir+"/") {
		return nil, fmt.Errorf("--object-store: %s is in the data directory; name a directory on another disk",
			s.ObjectStore)
	}
	open := Options{InstanceRole: s.ObjectStoreInstanceRole}.Open
	client, err := objectstore.NewClient(s.ObjectStore, open, objectstore.Goroutines{})
	if err != nil {
		return nil, fmt.Errorf("--object-store: %w", err)
	}
	if source, err := open(s.RestoreFrom); err == nil { // only a node that restores needs the source, and reports the error
		s.RestoreFrom = objectstore.FullURL(source, s.RestoreFrom)
	}
	return client, nil
}

// NewTables returns a node's Env.Tables, given its Env.Objects.
func NewTables(s *config.Settings, objects *objectstore.Client) (*objectstore.Client, error) {
	if objects != nil || s.Mode != config.Standalone {
		return objects, nil
	}
	dir, err := filepath.Abs(s.DataDir)
	if err != nil {
		return nil, err
	}
	open := func(string) (objectstore.Store, error) { return &dirStore{path: dir}, nil }
	client, err := objectstore.NewClient("file://"+dir, open, objectstore.Goroutines{})
	if err == nil {
		client.SetOwned(true) // by the lock of the data directory
	}
	return client, err
}

// DataDirURL returns a node's Env.DataDirURL.
func DataDirURL(s *config.Settings) string {
	dir, err := filepath.Abs(s.DataDir)
	if err != nil {
		return ""
	}
	return "file://" + dir
}
