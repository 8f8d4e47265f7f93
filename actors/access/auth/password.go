package auth

import (
	"cmp"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"

	"chronik/actors/cluster"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/sasl"
	"chronik/protocol/textfile"
)

var (
	errUnknownUser = errors.New("unknown user")
	// errUnavailable marks a login that may succeed later. Such a login is not answered with SASL_AUTHENTICATION_FAILED,
	// which clients treat as fatal.
	errUnavailable = errors.New("cannot verify the credentials now")
)

func randomBytes(r *rand.Rand, n int) []byte {
	out := make([]byte, n)
	for i := range out {
		out[i] = byte(r.Uint32())
	}
	return out
}

// decoy returns the credential that stands in for an unknown name. It is the same on all nodes, and whoever has not
// logged in must not be able to compute it.
func (s *Service) decoy(im *cluster.Image, name string, h sasl.Hash) sasl.Credential {
	secret := im.ClusterID + s.secret
	if im.Security != nil { // its certificates show the cluster id
		secret += string(im.Security.Key)
	}
	return sasl.Decoy(h, secret, name)
}

// lookup returns a user's credential or, with a nil ref, a decoy.
func (s *Service) lookup(im *cluster.Image, user string, h sasl.Hash) (c sasl.Credential, ref *credentialRef) {
	c = s.decoy(im, user, h) // always computed, so that timing does not reveal unknown users
	if stored := im.Users.Find(user, h); stored != nil {
		return stored.Credential, &credentialRef{user: user, hash: h, id: stored.ID, key: stored.StoredKey}
	}
	return c, nil
}

// mismatch returns err, a failed credential check, marked as retriable if the node's metadata has not caught up yet.
func (s *Service) mismatch(err error) error {
	if !s.Current.Load() {
		return fmt.Errorf("%w: %w, but this node has not caught up with the cluster", errUnavailable, err)
	}
	return err
}

func (s *Service) scram(h sasl.Hash) *mechanism {
	return &mechanism{stored: true, begin: func(string) exchange {
		var scram *sasl.Scram
		var ref *credentialRef
		return func(message []byte) Outcome {
			im := s.node.View.Image()
			if scram == nil {
				var err error
				if scram, err = sasl.BeginScram(message); err != nil {
					return Outcome{Err: err}
				}
				var c sasl.Credential
				if scram.Token {
					c = s.tokenCredential(im, scram.User, h)
				} else {
					c, ref = s.lookup(im, scram.User, h)
				}
				return Outcome{Challenge: scram.Challenge(c, randomBytes(s.env.NewRand(), 24)), User: scram.User}
			}
			final, err := scram.Finish(message)
			switch {
			case scram.Token:
				return s.tokenOutcome(im, scram.User, final, err)
			case ref == nil && len(im.Users.All()[scram.User]) > 0:
				err = s.mismatch(fmt.Errorf("the user has no credential for %s", h))
			case ref == nil:
				err = s.mismatch(errUnknownUser)
			case errors.Is(err, sasl.ErrWrongPassword):
				err = s.mismatch(err)
			}
			if err != nil {
				return Outcome{User: scram.User, Err: err}
			}
			return Outcome{Challenge: final, Done: true, User: scram.User, credential: ref}
		}
	}}
}

// fixedUsers are the users of sasl.jaas.config, with the digests of their passwords.
type fixedUsers map[string][sha256.Size]byte

func (s *Service) plain(l *Listener) (*mechanism, error) {
	options, _, err := l.loginOptions(sasl.Plain, "PlainLoginModule")
	users := fixedUsers{}
	l.fixed = users
	for key, password := range options {
		if name, ok := strings.CutPrefix(key, "user_"); ok {
			users[name] = sha256.Sum256([]byte(password))
		}
	}
	step := func(message []byte) Outcome {
		user, password, err := sasl.ParsePlain(message)
		if err != nil {
			return Outcome{Err: err}
		}
		return s.checkPassword(user, password, users)
	}
	return &mechanism{slow: true, stored: true, begin: func(string) exchange { return step }}, err
}

// checkPassword verifies a password against the fixed users and then the stored ones. It runs on a worker. A failure
// costs one hash of each kind, whether the user exists or not.
func (s *Service) checkPassword(user, password string, fixed ...fixedUsers) Outcome {
	known, got := false, sha256.Sum256([]byte(password))
	for _, users := range fixed {
		want, listed := users[user]
		known = known || listed
		if subtle.ConstantTimeCompare(got[:], want[:]) == 1 && password != "" {
			return Outcome{Challenge: []byte{}, Done: true, User: user}
		}
	}
	im := s.node.View.Image()
	verified := s.passwordsOf(im.Users)
	if ref := verified.find(user, password); ref != nil {
		return Outcome{Challenge: []byte{}, Done: true, User: user, credential: ref}
	}
	for _, h := range sasl.Hashes {
		c, ref := s.lookup(im, user, h)
		if c.Matches(password) && ref != nil {
			verified.add(*ref, password)
			return Outcome{Challenge: []byte{}, Done: true, User: user, credential: ref}
		}
		known = known || ref != nil
	}
	if !known {
		return Outcome{User: user, Err: s.mismatch(errUnknownUser)}
	}
	return Outcome{User: user, Err: s.mismatch(sasl.ErrWrongPassword)}
}

// maxInitialUsers bounds the time that a start spends on hashing.
const maxInitialUsers = 100

// InitialUsers reads a file of NAME=PASSWORD lines. Each user gets a credential for both SCRAM mechanisms.
func (s *Service) InitialUsers(file string) (*cluster.Users, error) {
	const option = "--initial-users-file"
	text, err := s.env.ReadFile(file)
	if err != nil {
		return nil, &SettingError{option, err}
	}
	for i, line := range textfile.Lines(text) {
		if strings.TrimSpace(line) == literalPasswords {
			break
		}
		if err := checkUserLine(line); err != nil {
			return nil, &SettingError{option, fmt.Errorf("%s line %d: %w", file, i+1, err)}
		}
	}
	return s.ParseUsers(option, file, text)
}

// ParseUsers returns the users in NAME=PASSWORD lines. option and file name their source in errors.
func (s *Service) ParseUsers(option, file string, text []byte) (_ *cluster.Users, err error) {
	users, random := &cluster.Users{ByName: map[string][]cluster.Credential{}}, s.env.NewRand()
	for i, line := range textfile.Lines(text) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		name, password, _ := strings.Cut(line, "=")
		name, password = strings.TrimSpace(name), strings.TrimSpace(password)
		switch err = sasl.CheckUserName(name); {
		case password == "":
			err = errors.New("expected NAME=PASSWORD")
		case users.ByName[name] != nil:
			err = errors.New("the user is listed twice")
		case len(users.ByName) == maxInitialUsers:
			err = fmt.Errorf("more than %d users; add the others with %s", maxInitialUsers, remedy.CreateUser.With())
		}
		for _, h := range sasl.Hashes {
			salt := randomBytes(random, sasl.SaltSize)
			salted, hashErr := h.SaltPassword(password, salt, sasl.MinIterations)
			if err = cmp.Or(err, hashErr); err != nil {
				return nil, &SettingError{option, fmt.Errorf("%s line %d: %w", file, i+1, err)}
			}
			users.ByName[name] = append(users.ByName[name], cluster.Credential{
				Credential: sasl.NewCredential(h, salt, salted, sasl.MinIterations), ID: random.Uint64()})
		}
	}
	if len(users.ByName) == 0 {
		return nil, &SettingError{option, fmt.Errorf("%s has no NAME=PASSWORD line", file)}
	}
	return users, nil
}
