package backend

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/xml"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"
	"unicode"

	"github.com/minio/minio-go/v7"

	"chronik/actors/objectstore"
)

// retryPolicy bounds the time of a request.
type retryPolicy struct {
	timeout   time.Duration // of an attempt, plus a second for each minRate bytes
	backoff   time.Duration // before the second attempt; it doubles from then on
	attempts  int
	throttled int // attempts while the server asks to slow down
}

var defaultRetries = retryPolicy{timeout: 15 * time.Second, backoff: 100 * time.Millisecond, attempts: 3, throttled: 8}

const (
	minRate      = 256 << 10
	abortTimeout = 3 * time.Second
)

var (
	errProtocol = errors.New("the server does not behave like")
	errNotS3    = fmt.Errorf("%w S3", errProtocol)
)

const addSpace = "add space to the store, or raise its quota"

// The kinds of errors of a full store.
var (
	errNoSpace = fmt.Errorf("%w: %w", objectstore.ErrUnavailable, objectstore.ErrFull)
	errQuota   = fmt.Errorf("%w: %w", objectstore.ErrDenied, objectstore.ErrFull)
)

// failure is a failed attempt. Its cause ends with a remedy, and has no secrets.
type failure struct {
	kind   error
	cause  string
	status int // of the response; 0 if there was none
}

// requester makes the requests of one store.
type requester struct {
	retries  retryPolicy
	timer    attemptTimer
	classify func(objectstore.Operation, error) failure
}

// request calls attempt, which moves about size bytes, until it succeeds or the policy gives up.
func (s *requester) request(ctx context.Context, op objectstore.Operation, key string, size int64,
	attempt func(context.Context) error) error {
	for n := 1; ; n++ {
		if err := objectstore.Interrupted(ctx); err != nil {
			return err
		}
		err := s.timer.run(ctx, s.retries.timeout+time.Duration(size/minRate)*time.Second, size, attempt)
		if err == nil || errors.Is(err, objectstore.ErrRange) {
			return err
		}
		if err := objectstore.Interrupted(ctx); err != nil {
			return err
		}
		attempts, f := s.retries.attempts, s.classify(op, err)
		if f.status == http.StatusServiceUnavailable || f.status == http.StatusTooManyRequests {
			attempts = s.retries.throttled
		}
		if f.kind == objectstore.ErrNotFound {
			return fmt.Errorf("%w: %s", f.kind, key)
		}
		if f.kind != objectstore.ErrUnavailable || n >= attempts {
			return fmt.Errorf("%v %s: %w: %s", op, key, f.kind, f.cause)
		}
		pause := s.retries.backoff << (n - 1)
		objectstore.Goroutines{}.Sleep(ctx, pause/2+rand.N(pause/2+1))
	}
}

// isRefusal reports whether a request has failed for a reason that only an operator can remove.
func isRefusal(err error) bool {
	return errors.Is(err, objectstore.ErrDenied) || errors.Is(err, objectstore.ErrMisconfigured)
}

// versionsKept replaces the general advice of a refusal to delete a version of a transit object.
func versionsKept(refusal error, advice string) error {
	problem, _ := objectstore.SplitAdvice(refusal, "")
	return fmt.Errorf("%w: cannot delete object versions (%s); %s", objectstore.ErrDenied, problem, advice)
}

// transient reports whether a status is that of an outage or of throttling.
func transient(status int) bool {
	return (status >= 500 && status != http.StatusNotImplemented) || status == http.StatusTooManyRequests ||
		status == http.StatusRequestTimeout
}

// remedies holds the advice for attempts that got no response from the storage service.
type remedies struct{ untrusted, wrongServer, unreachable string }

var s3Remedies = remedies{
	untrusted:   "check AWS_ENDPOINT_URL, or put its CA in AWS_CA_BUNDLE",
	wrongServer: "check AWS_ENDPOINT_URL and AWS_REGION",
	unreachable: "check that the server is running and AWS_ENDPOINT_URL is its address",
}

// explain classifies an error of the credentials or the connection.
func (r remedies) explain(err error, endpoint string, secrets *redactor) failure {
	var (
		noKeys      *credentialsError
		dns         *net.DNSError
		certificate *tls.CertificateVerificationError
		syntax      *xml.SyntaxError
		wrapper     *url.Error
	)
	if errors.As(err, &noKeys) {
		return failure{kind: noKeys.kind, cause: secrets.printable(noKeys.cause) + "; " + noKeys.remedy}
	}
	if errors.As(err, &wrapper) {
		err = wrapper.Err // without the request's URL
	}
	cause := endpoint + ": " + secrets.printable(err.Error()) + "; "
	switch {
	case errors.As(err, &certificate):
		return failure{kind: objectstore.ErrMisconfigured, cause: cause + r.untrusted}
	case errors.Is(err, errProtocol), errors.As(err, &syntax), errors.As(err, &dns) && dns.IsNotFound,
		errors.Is(err, http.ErrSchemeMismatch), errors.As(err, &tls.RecordHeaderError{}):
		return failure{kind: objectstore.ErrMisconfigured, cause: cause + r.wrongServer}
	}
	return failure{kind: objectstore.ErrUnavailable, cause: cause + r.unreachable}
}

// explain classifies an error of the S3 library.
func (s *s3Store) explain(op objectstore.Operation, err error) failure {
	response, _ := errors.AsType[minio.ErrorResponse](err)
	if response.StatusCode == 0 {
		return s3Remedies.explain(err, s.endpoint, &s.keys.redactor)
	}
	remedy, kind := s.explainResponse(op, response)
	cause := fmt.Sprintf("%s answered %d %s; %s", s.endpoint, response.StatusCode,
		s.keys.printable(response.Code+": "+strings.TrimSuffix(response.Message, ".")), remedy)
	return failure{kind, cause, response.StatusCode}
}

func (s *s3Store) explainResponse(op objectstore.Operation, r minio.ErrorResponse) (remedy string, kind error) {
	switch r.Code {
	case "NoSuchKey":
		if op != objectstore.OpPut && op != objectstore.OpList {
			return "", objectstore.ErrNotFound
		}
	case "NoSuchBucket", "InvalidBucketName":
		return fmt.Sprintf("create the bucket %s, or correct its name", s.bucket), objectstore.ErrMisconfigured
	case "PermanentRedirect", "AuthorizationHeaderMalformed", "InvalidRegion", "IllegalLocationConstraintException":
		region := cmp.Or(s.keys.printable(r.Region), "the bucket's region")
		return "set AWS_REGION to " + region, objectstore.ErrMisconfigured
	case "InvalidAccessKeyId", "SignatureDoesNotMatch", "InvalidToken", "ExpiredToken":
		return "correct or renew the credentials from " + s.keys.origin, objectstore.ErrDenied
	case "RequestTimeTooSkewed":
		return "correct this machine's clock", objectstore.ErrDenied
	case "InvalidObjectState":
		return "restore the object from its archive storage class", objectstore.ErrArchived
	case "QuotaExceeded", "XMinioAdminBucketQuotaExceeded": // Ceph and MinIO; AWS has no quota of bytes
		return addSpace, errQuota
	case "NoSuchVersion":
		return "", objectstore.ErrNotFound
	case "RequestTimeout", "BadDigest", "IncompleteBody", "NoSuchUpload", "OperationAborted",
		"InternalError", "SlowDown":
		return "check the server's load and health", objectstore.ErrUnavailable
	}
	const useKey = "check that the bucket's KMS key is enabled, and that the credentials from %s have " +
		"kms:GenerateDataKey and kms:Decrypt for it"
	switch status := r.StatusCode; {
	case status == http.StatusForbidden && strings.Contains(r.Message, "kms:"):
		return fmt.Sprintf(useKey, s.keys.origin), objectstore.ErrDenied
	case r.Code == "KMS.ThrottlingException":
		return "raise the quota of KMS requests, or turn on the bucket's S3 Bucket Key", objectstore.ErrUnavailable
	case status < 500 && strings.HasPrefix(r.Code, "KMS."):
		return fmt.Sprintf(useKey, s.keys.origin), objectstore.ErrMisconfigured
	case status == http.StatusUnauthorized, status == http.StatusForbidden:
		return fmt.Sprintf("check that the credentials from %s may list, get, put and delete "+
			"objects in s3://%s/%s", s.keys.origin, s.bucket, s.prefix), objectstore.ErrDenied
	case status == http.StatusInsufficientStorage:
		return addSpace, errNoSpace
	case transient(status):
		return "check the server's load and health", objectstore.ErrUnavailable
	}
	return "check AWS_ENDPOINT_URL and AWS_REGION", objectstore.ErrMisconfigured
}

// oneLine makes a server's text short and safe for logs and terminals.
func oneLine(text string) string {
	runes := []rune(strings.Join(strings.FieldsFunc(text, func(r rune) bool {
		return unicode.IsSpace(r) || !unicode.IsPrint(r)
	}), " "))
	if len(runes) > 300 {
		return string(runes[:300]) + "..."
	}
	return string(runes)
}
