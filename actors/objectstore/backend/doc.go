// Package backend has the object stores of production: a directory (dir.go), and S3 through minio-go (s3.go).
//
// # Invariants
//
//  1. Opening a store makes no request, so an outage cannot stop a start.
//  2. No key leads out of its directory, not even through a symbolic link.
//  3. Only the S3 endpoint is contacted, and with a web identity token the token service. The cloud's metadata
//     address is contacted only with Options.InstanceRole (credentials.go).
//  4. ErrNotFound comes only from a working store: a missing bucket, an unmounted directory and a server that does
//     not speak S3 are ErrMisconfigured.
//  5. An upload holds one part in memory.
//  6. A listing may fail, but never omits a key, even if the server does not sort them (s3_list.go).
//  7. Keys stay in use until they expire or are replaced, whatever their source answers meanwhile.
package backend
