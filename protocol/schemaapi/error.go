package schemaapi

import (
	"encoding/json"
	"fmt"
)

// Code is an error code. Its first three digits are the HTTP status.
type Code int

// The codes.
const (
	BadRequest            Code = 400
	Unauthenticated       Code = 401
	Forbidden             Code = 40301
	RouteNotFound         Code = 404
	SubjectNotFound       Code = 40401
	VersionNotFound       Code = 40402
	SchemaNotFound        Code = 40403
	SubjectSoftDeleted    Code = 40404
	SubjectNotSoftDeleted Code = 40405
	VersionSoftDeleted    Code = 40406
	VersionNotSoftDeleted Code = 40407
	ConfigNotFound        Code = 40408
	ModeNotFound          Code = 40409
	MethodNotAllowed      Code = 405
	Incompatible          Code = 40901
	InvalidSchema         Code = 42201
	InvalidVersion        Code = 42202
	InvalidLevel          Code = 42203
	InvalidMode           Code = 42204
	NotPermitted          Code = 42205
	StillReferenced       Code = 42206
	InvalidSubject        Code = 42208
	TooLarge              Code = 42209
	StoreFailed           Code = 50001
	Timeout               Code = 50002
	ForwardingFailed      Code = 50003
	NoLeader              Code = 50004
	Unavailable           Code = 503
)

// Status returns the HTTP status.
func (c Code) Status() int {
	for c > 999 {
		c /= 10
	}
	return int(c)
}

// Error is the body of an error response.
type Error struct {
	Code    Code   `json:"error_code"`
	Message string `json:"message"`
}

// Errorf returns an Error.
func Errorf(code Code, format string, args ...any) *Error {
	return &Error{code, fmt.Sprintf(format, args...)}
}

func (e *Error) Error() string { return e.Message }

// Temporary reports whether the same request may succeed later.
func (e *Error) Temporary() bool { return e.Code.Status() >= 500 }

// Response returns the response that carries the error.
func (e *Error) Response() Response {
	body, _ := json.Marshal(e) // a number and a string always encode
	return Response{e.Code.Status(), body}
}

// Err returns the error in a response, or nil for a 2xx status.
func (r Response) Err() *Error {
	if r.Status/100 == 2 {
		return nil
	}
	e := &Error{}
	if json.Unmarshal(r.Body, e) != nil || e.Code == 0 {
		return Errorf(Code(r.Status), "HTTP status %d: %.200q", r.Status, r.Body)
	}
	return e
}
