package backend

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"chronik/actors/objectstore"
)

// transientCodes are the failures that STS reports with status 400, although the request is right.
var transientCodes = []string{"Throttling", "ThrottlingException", "RequestLimitExceeded", "IDPCommunicationError"}

// tokenService is the HTTP transport to an issuer of temporary keys. It records the response status to distinguish an
// outage from a refusal, which the library's errors do not. It serves one request at a time.
type tokenService struct {
	transport http.RoundTripper
	host      string
	status    int // of the last response; 0 if there was none
}

func (s *tokenService) client() *http.Client {
	return &http.Client{Transport: s, Timeout: credentialsTimeout, CheckRedirect: noRedirects}
}

func noRedirects(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }

func (s *tokenService) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := s.transport.RoundTrip(request)
	if err == nil {
		s.host, s.status = request.URL.Host, response.StatusCode
	}
	return response, err
}

// retriever returns the function that gets keys from a source, which must use the service's client.
func (s *tokenService) retriever(source credentials.Provider) func() (credentials.Value, error) {
	return func() (credentials.Value, error) {
		s.status = 0
		issued, err := source.RetrieveWithCredContext(nil)
		if err != nil {
			return issued, s.explain(err)
		}
		v, err := keys(issued.AccessKeyID, issued.SecretAccessKey, issued.SessionToken)
		if err != nil {
			return v, s.explain(err)
		}
		v.Expiration = issued.Expiration
		return v, nil
	}
}

func (s *tokenService) explain(err error) *credentialsError {
	if _, network := errors.AsType[*url.Error](err); network {
		return &credentialsError{objectstore.ErrUnavailable, err.Error(),
			"check that this machine can reach the token service"}
	}
	if s.status == 0 {
		return &credentialsError{objectstore.ErrDenied, err.Error(),
			"check the token file and the address of the token service"}
	}
	cause := fmt.Sprintf("the token service %s answered %d without keys", s.host, s.status)
	if !errors.Is(err, io.EOF) { // an empty body adds nothing
		cause += ": " + err.Error()
	}
	response, _ := errors.AsType[credentials.ErrorResponse](err)
	switch {
	case s.status >= http.StatusInternalServerError, s.status == http.StatusOK, s.status == http.StatusTooManyRequests,
		s.status == http.StatusRequestTimeout, slices.Contains(transientCodes, response.STSError.Code):
		return &credentialsError{objectstore.ErrUnavailable, cause, "check the token service's load and health"}
	}
	return &credentialsError{objectstore.ErrDenied, cause, "check that the role exists and trusts this node's identity"}
}
