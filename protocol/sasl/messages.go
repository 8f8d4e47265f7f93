package sasl

import "strings"

// ParsePlain parses the message of PLAIN.
func ParsePlain(message []byte) (user, password string, err error) {
	parts := strings.SplitN(string(message), "\x00", 4)
	switch {
	case len(parts) != 3 || parts[1] == "" || parts[2] == "":
		return "", "", ErrMalformed
	case parts[0] != "" && parts[0] != parts[1]:
		return "", "", ErrAuthorizationID
	}
	return parts[1], parts[2], nil
}

// BearerRejection is the challenge by which OAUTHBEARER refuses a token. The client acknowledges it, and only
// then gets the error.
const BearerRejection = `{"status":"invalid_token"}`

// ParseBearer parses the first message of OAUTHBEARER. Extensions are ignored. The caller must compare a
// non-empty authorizationID with the token's subject.
func ParseBearer(message []byte) (authorizationID, token string, err error) {
	authorizationID, rest, err := cutHeader(string(message))
	if err != nil {
		return "", "", err
	}
	rest, opened := strings.CutPrefix(rest, "\x01")
	rest, closed := strings.CutSuffix(rest, "\x01\x01")
	if !opened || !closed {
		return "", "", ErrMalformed
	}
	for pair := range strings.SplitSeq(rest, "\x01") {
		value, ok := strings.CutPrefix(pair, "auth=")
		if !ok {
			continue
		}
		scheme, text, _ := strings.Cut(value, " ")
		if token != "" || !strings.EqualFold(scheme, "Bearer") {
			return "", "", ErrMalformed
		}
		token = strings.TrimSpace(text)
	}
	if token == "" {
		return "", "", ErrMalformed
	}
	return authorizationID, token, nil
}
