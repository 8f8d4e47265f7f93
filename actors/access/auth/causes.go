package auth

import (
	"crypto/tls"
	"errors"
	"net"
	"slices"
)

// distrustAlerts are the TLS alerts that end a handshake if the client rejects the node's certificate. OpenSSL sends its
// alert unencrypted, which TLS 1.3 reports as a bad record MAC.
var distrustAlerts = []tls.AlertError{
	20, // bad_record_mac
	42, // bad_certificate
	46, // certificate_unknown
	48, // unknown_ca
}

// explain returns the cause of a failed login, with the likely meaning of a TLS alert.
func explain(err error) string {
	op, _ := errors.AsType[*net.OpError](err)
	if op != nil && op.Err != nil &&
		slices.ContainsFunc(distrustAlerts, func(a tls.AlertError) bool { return a.Error() == op.Err.Error() }) {
		return err.Error() + "; the client probably does not trust the node's certificate, or uses a name that it lacks"
	}
	return err.Error()
}
