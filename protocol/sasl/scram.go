package sasl

import (
	"crypto/hmac"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
)

var (
	// ErrMalformed means that a message does not follow the syntax of its mechanism.
	ErrMalformed = errors.New("malformed SASL message")
	// ErrWrongPassword means that a password or a proof does not match.
	ErrWrongPassword = errors.New("wrong password")
	// ErrAuthorizationID means that the client wants to act as another user.
	ErrAuthorizationID = errors.New("the authorization id differs from the user name")

	errNonce = errors.New("the client's final message has a wrong nonce or channel binding")
)

// maxScramMessage bounds what an exchange keeps between its two steps.
const maxScramMessage = 4096

// Scram is the server's side of one SCRAM exchange.
type Scram struct {
	// User is the name that the client claims.
	User string
	// Token is set if User is the id of a delegation token.
	Token bool

	header, clientFirst, serverFirst string // clientFirst is without the header
	clientNonce, nonce               string
	credential                       Credential
}

// BeginScram parses the client's first message.
func BeginScram(message []byte) (*Scram, error) {
	if len(message) > maxScramMessage {
		return nil, ErrMalformed
	}
	text := string(message)
	authorizationID, bare, err := cutHeader(text)
	if err != nil {
		return nil, err
	}
	fields := strings.Split(bare, ",")
	if len(fields) < 2 || !strings.HasPrefix(fields[0], "n=") || !strings.HasPrefix(fields[1], "r=") {
		return nil, ErrMalformed
	}
	s := &Scram{header: text[:len(text)-len(bare)], clientFirst: bare, clientNonce: fields[1][2:]}
	if s.User, err = unescapeName(fields[0][2:]); err != nil {
		return nil, err
	}
	if s.clientNonce == "" || strings.ContainsFunc(s.clientNonce, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return nil, ErrMalformed
	}
	for _, extension := range fields[2:] {
		if strings.EqualFold(extension, "tokenauth=true") {
			s.Token = true
		}
	}
	if authorizationID != "" && authorizationID != s.User {
		return nil, ErrAuthorizationID
	}
	return s, nil
}

// Challenge returns the server's first message. random must be unpredictable, and have 16 bytes or more.
func (s *Scram) Challenge(c Credential, random []byte) []byte {
	s.credential, s.nonce = c, s.clientNonce+base64.RawURLEncoding.EncodeToString(random)
	s.serverFirst = fmt.Sprintf("r=%s,s=%s,i=%d", s.nonce, base64.StdEncoding.EncodeToString(c.Salt), c.Iterations)
	return []byte(s.serverFirst)
}

// Finish verifies the client's final message, and returns the server's.
func (s *Scram) Finish(message []byte) ([]byte, error) {
	at := strings.LastIndex(string(message), ",p=")
	if at < 0 || len(message) > 2*maxScramMessage {
		return nil, ErrMalformed
	}
	h, withoutProof := s.credential.Hash, string(message[:at])
	fields := strings.Split(withoutProof, ",")
	proof, err := base64.StdEncoding.DecodeString(string(message[at+len(",p="):]))
	if err != nil || len(proof) != h.Size() || len(fields) < 2 {
		return nil, ErrMalformed
	}
	// librdkafka before 2.6.1 puts its own nonce before the combined one once more.
	if fields[1] != "r="+s.nonce && fields[1] != "r="+s.clientNonce+s.nonce {
		return nil, errNonce
	}
	// Some clients always send the header "n,,". An authorization id is the user's own name in any case.
	if fields[0] != "c=biws" && fields[0] != "c="+base64.StdEncoding.EncodeToString([]byte(s.header)) {
		return nil, errNonce
	}
	transcript := s.clientFirst + "," + s.serverFirst + "," + withoutProof
	subtle.XORBytes(proof, proof, h.mac(s.credential.StoredKey, transcript)) // gives the client key
	if !hmac.Equal(h.sum(proof), s.credential.StoredKey) {
		return nil, ErrWrongPassword
	}
	return []byte("v=" + base64.StdEncoding.EncodeToString(h.mac(s.credential.ServerKey, transcript))), nil
}

// cutHeader splits off the GS2 header (RFC 5801). Channel binding is not offered.
func cutHeader(message string) (authorizationID, rest string, err error) {
	parts := strings.SplitN(message, ",", 3)
	if len(parts) < 3 || (parts[0] != "n" && parts[0] != "y") {
		return "", "", ErrMalformed
	}
	name, named := strings.CutPrefix(parts[1], "a=")
	switch {
	case name == "":
		return "", parts[2], nil
	case !named:
		return "", "", ErrMalformed
	}
	authorizationID, err = unescapeName(name)
	return authorizationID, parts[2], err
}

var nameEscapes = strings.NewReplacer("=2C", ",", "=3D", "=")

func unescapeName(text string) (string, error) {
	if text == "" || strings.Count(text, "=") != strings.Count(text, "=2C")+strings.Count(text, "=3D") {
		return "", ErrMalformed
	}
	return nameEscapes.Replace(text), nil
}
