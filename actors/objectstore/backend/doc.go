// Package backend has the object stores of production: a directory (dir.go), S3 through minio-go (s3.go), and Azure
// Blob Storage through Microsoft's SDK (azure.go). The latter two share retries and kinds of errors (request.go),
// timeouts, the transport, uploads in parts (parts.go), downloads and paging (list.go).
//
// # Invariants
//
//  1. Opening a store makes no request, so an outage cannot stop a start.
//  2. No key leads out of its directory, not even through a symbolic link.
//  3. Only the store's endpoint is contacted, and for an identity its token service. The cloud's metadata
//     address is contacted only with Options.InstanceRole (credentials.go, azure_credentials.go).
//  4. ErrNotFound comes only from a working store: a missing bucket or container, an unmounted directory and a server
//     that does not speak the protocol are ErrMisconfigured.
//  5. An upload holds one part in memory.
//  6. A listing may fail, but never omits a key, even if the server does not sort them (list.go).
//  7. Credentials stay in use until they expire or are replaced, whatever their source answers meanwhile.
//  8. No request is conditional, so each may be repeated after a lost response.
package backend
