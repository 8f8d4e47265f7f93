package env

import "errors"

// Errors that close a socket because of a frame's length prefix.
var (
	// ErrFrameTooLarge means that the length is above the socket's limit.
	ErrFrameTooLarge = errors.New("frame too large")
	// ErrUnexpectedTLS means that the length is the beginning of a TLS handshake.
	ErrUnexpectedTLS = errors.New("the peer uses TLS, but this port does not")
)
