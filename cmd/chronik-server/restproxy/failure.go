package restproxy

import (
	"fmt"
	"net/http"

	"chronik/protocol/kerror"
)

// Confluent's error codes for specific failures. The first three digits of each are an HTTP status.
const (
	codeUnauthenticated    = 40101
	codeForbidden          = 40301
	codeNoTopic            = 40401
	codeNoPartition        = 40402
	codeNoTopicV3          = 40403
	codeSchemaLookup       = 40801
	codeKeySchemaMissing   = 42201
	codeValueSchemaMissing = 42202
	codeConversion         = 42203
	codeInvalidSchema      = 42205
	codeSerialization      = 42207
	codeInvalidBatch       = 42208
	codeKafka              = 50002
	codeRetriable          = 50003
)

// failure is why a request or a record was not served. It is immutable.
type failure struct {
	status  int
	code    int
	message string
	unknown bool // the record may have been written
	invalid bool // the record itself is at fault, so no repetition would write it
}

func (f *failure) Error() string { return f.message }

// fail returns a failure with one of the codes above, or with an HTTP status.
func fail(code int, format string, args ...any) *failure {
	const longest = 500 // messages may quote the request
	status := code
	if code > 999 {
		status /= 100
	}
	return &failure{status: status, code: code, message: fmt.Sprintf("%.*s", longest, fmt.Sprintf(format, args...)),
		invalid: code == http.StatusBadRequest || code == codeInvalidSchema}
}

// temporary reports whether sending the same again may succeed.
func (f *failure) temporary() bool {
	return f.code == codeRetriable || f.status == http.StatusServiceUnavailable
}

func (f *failure) outcome() string {
	if f.unknown {
		return "unknown"
	}
	return "refused"
}

// retriable returns the failure of something that was not written, and may be sent again.
func retriable(format string, args ...any) *failure {
	f := fail(codeRetriable, format, args...)
	f.status = http.StatusServiceUnavailable
	return f
}

// guardFailure translates a refusal of package httpserver.
func guardFailure(status int, why string) *failure {
	switch status {
	case http.StatusUnauthorized:
		return fail(codeUnauthenticated, "%s", why)
	case http.StatusForbidden:
		return fail(codeForbidden, "%s", why)
	}
	return fail(status, "%s", why)
}

// kafkaFailure translates a broker's refusal. text may be empty.
func kafkaFailure(code kerror.Code, text string) *failure {
	if text == "" {
		text = code.Text()
	}
	f := fail(codeKafka, "%v: %s", code, text)
	switch code {
	case kerror.TopicAuthorizationFailed, kerror.ClusterAuthorizationFailed:
		f.code, f.status = codeForbidden, http.StatusForbidden
	case kerror.ThrottlingQuotaExceeded:
		f.code, f.status = http.StatusTooManyRequests, http.StatusTooManyRequests
	case kerror.MessageTooLarge, kerror.RecordListTooLarge:
		f.status, f.invalid = http.StatusRequestEntityTooLarge, true
	case kerror.InvalidRecord, kerror.InvalidTimestamp, kerror.InvalidTopicException, kerror.PolicyViolation:
		f.status, f.invalid = http.StatusUnprocessableEntity, code == kerror.InvalidRecord
	default:
		if code.Retriable() || code == kerror.BrokerNotAvailable || code == kerror.UnsupportedVersion {
			return retriable("%s", f.message)
		}
	}
	return f
}

// statusOf returns the HTTP status for the results of some records. Many clients look at nothing else, so it is
// 200 only if something was written, and every other record is invalid.
func statusOf(records []*record) (status int, cause *failure) {
	written := false
	for _, r := range records {
		switch {
		case r.failure == nil:
			written = true
		case r.failure.temporary(), r.failure.status == http.StatusTooManyRequests:
			return r.failure.status, r.failure
		case cause == nil, cause.invalid && !r.failure.invalid:
			cause = r.failure
		}
	}
	if cause == nil || (written && cause.invalid) {
		return http.StatusOK, nil
	}
	return cause.status, cause
}
