package backend

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"os"
	"sync"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/signer"

	"chronik/protocol/config"
)

// Signer signs requests to other services of AWS, with credentials from the same source as a bucket's. It looks for
// them at the first request, and is safe for concurrent use.
type Signer struct {
	options Options

	mu     sync.Mutex
	source *provider
}

// NewSigner returns the Signer for a node's Env.SignAWS.
func NewSigner(s *config.Settings) *Signer {
	return &Signer{options: Options{InstanceRole: s.ObjectStoreInstanceRole, Getenv: os.Getenv}}
}

// Sign adds the headers of Signature Version 4. It may block.
func (s *Signer) Sign(r *http.Request, body []byte, service, region string) error {
	v, err := s.keys(region)
	if err != nil {
		return err
	}
	r.Header.Set("X-Amz-Content-Sha256", fmt.Sprintf("%x", sha256.Sum256(body)))
	// The library escapes the path once, as S3 does. All other services escape it twice.
	escaped := r.Clone(r.Context())
	escaped.URL.Path = r.URL.EscapedPath()
	signed := signer.SignV4WithServiceType(*escaped, v.AccessKeyID, v.SecretAccessKey, v.SessionToken, region, service)
	r.Header, r.URL.RawQuery = signed.Header, signed.URL.RawQuery
	return nil
}

func (s *Signer) keys(region string) (credentials.Value, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.source == nil {
		transport, err := newTransport(s.options, "AWS_CA_BUNDLE")
		if err == nil {
			s.source, err = newProvider(s.options, region, transport)
		}
		if err != nil {
			return credentials.Value{}, err
		}
	}
	if !s.source.IsExpired() {
		return s.source.current, nil
	}
	v, err := s.source.Retrieve()
	if failure, ok := errors.AsType[*credentialsError](err); ok {
		err = fmt.Errorf("%s; %s", s.source.printable(failure.cause), failure.remedy)
	}
	return v, err
}
