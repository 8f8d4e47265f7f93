package env

import (
	"crypto/tls"
	"net/http"
	"time"
)

// HTTPNetwork is a Network that makes HTTP requests. The production network implements it; a simulated one need not.
type HTTPNetwork interface {
	// NewHTTPClient returns a client that follows no redirects. The limits are for each request.
	NewHTTPClient(c *tls.Config, timeout time.Duration, maxBody int64) HTTPClient
}

// HTTPClient reuses its connections until Close.
type HTTPClient interface {
	// Do calls done once, from another goroutine. An error quotes nothing of the response.
	Do(r *http.Request, done func(HTTPResponse, error))
	Close()
}

// HTTPResponse is a complete response.
type HTTPResponse struct {
	Status int
	Header http.Header
	Body   []byte
}
