package extension

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/protocol/kerror"
)

// Error is the failure of an admin call. It wraps the *kerr.Error of its code.
type Error struct {
	Code    kerror.Code
	Message string
	// inferred is set if the carrier has no room for a code, so that Code is only the closest one.
	inferred bool
	// Do and Exchange set Unknown if the broker lacks the call, and NotChronik if the broker is another product, such as Kafka.
	Unknown, NotChronik bool
}

// Errorf returns an Error with a formatted message.
func Errorf(code kerror.Code, format string, args ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// ErrorFor returns an Error with the code and message, or nil if code is None.
func ErrorFor(code kerror.Code, message string) *Error {
	if code == kerror.None {
		return nil
	}
	return &Error{Code: code, Message: message}
}

// Unsupported is the error for a call that a broker does not know. Clients recognize it by its text, which must stay.
func Unsupported(name string) *Error {
	return Errorf(kerror.UnsupportedVersion,
		"%.64q is not supported: the broker is not Chronik, or runs an older release; upgrade it", name)
}

// NeedsChronik is the error for a call to another broker, such as Apache Kafka. It names no call, since users know none.
func NeedsChronik() *Error {
	return &Error{Code: kerror.UnsupportedVersion, Unknown: true, NotChronik: true,
		Message: "this operation needs Chronik, and the cluster runs another broker"}
}

func tooLarge(size, limit int) *Error {
	return Errorf(kerror.InvalidRequest, "the request has %d bytes; the limit is %d", size, limit)
}

func malformed(err error) *Error {
	return Errorf(kerror.InvalidRequest, "malformed request: %.200s", err)
}

func (e *Error) Error() string {
	if e.inferred {
		return e.Message
	}
	return fmt.Sprintf("%s (%s)", strings.TrimSuffix(cmp.Or(e.Message, e.Code.Text()), "."), e.Code.String())
}

func (e *Error) Unwrap() error { return kerr.ErrorForCode(int16(e.Code)) }
