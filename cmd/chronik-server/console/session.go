package console

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/cmd/chronik-server/admin"
	"chronik/protocol/config"
)

const (
	// clientIdle is how long a Kafka client stays open after its last request.
	clientIdle = 30 * time.Second
	// clientAge bounds how long a password keeps working after it was changed.
	clientAge = time.Minute
	// A session ends after sessionIdle without a request, and after sessionAge.
	sessionIdle = 30 * time.Minute
	sessionAge  = 12 * time.Hour

	maxSessions     = 256
	maxUserSessions = 16
	maxCredential   = 1024
)

// credential is what a user logs in to a listener with. It is zero for the anonymous user.
type credential struct{ user, password, mechanism string }

// session is a credential and, while it is in use, its Kafka client. All else belongs to sessions.mu.
type session struct {
	credential
	began, used time.Time
	client      *sharedClient
	expiry      *time.Timer
}

type sharedClient struct {
	*kgo.Client
	began time.Time
	users int // calls, and the session while this is its client
	idle  *time.Timer
}

func (s *session) principal() string { return "User:" + cmp.Or(s.user, "ANONYMOUS") }

// tokenHash is the key of a session, so that the time of a lookup tells nothing about tokens.
type tokenHash [sha256.Size]byte

type sessions struct {
	mu        sync.Mutex
	byToken   map[tokenHash]*session
	anonymous session
}

// add returns the token of a new session. A user at the limit loses the session that has been idle for longest.
func (all *sessions) add(c credential) (string, error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	var oldest tokenHash
	own := 0
	for key, s := range all.byToken {
		if s.user == c.user {
			if own++; own == 1 || s.used.Before(all.byToken[oldest].used) {
				oldest = key
			}
		}
	}
	if own >= maxUserSessions || own > 0 && len(all.byToken) >= maxSessions {
		all.remove(oldest)
	} else if len(all.byToken) >= maxSessions {
		return "", refuse(http.StatusServiceUnavailable, "too many sessions; try again later, or on another node")
	}
	if all.byToken == nil {
		all.byToken = map[tokenHash]*session{}
	}
	token := rand.Text()
	all.byToken[sha256.Sum256([]byte(token))] = &session{credential: c, began: time.Now(), used: time.Now(),
		expiry: time.AfterFunc(sessionIdle, func() { all.end(token) })}
	return token, nil
}

func (all *sessions) find(token string) *session {
	all.mu.Lock()
	defer all.mu.Unlock()
	s := all.byToken[sha256.Sum256([]byte(token))]
	if s == nil || time.Since(s.began) > sessionAge {
		return nil
	}
	s.used = time.Now()
	s.expiry.Reset(sessionIdle)
	return s
}

func (all *sessions) end(token string) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.remove(sha256.Sum256([]byte(token)))
}

func (all *sessions) closeAll() {
	all.mu.Lock()
	defer all.mu.Unlock()
	for key := range all.byToken {
		all.remove(key)
	}
	all.anonymous.detach()
}

func (all *sessions) remove(key tokenHash) {
	if s := all.byToken[key]; s != nil {
		s.expiry.Stop()
		s.detach()
		delete(all.byToken, key)
	}
}

func (s *session) detach() {
	if s.client != nil {
		s.client.idle.Stop()
		s.client.release()
		s.client = nil
	}
}

func (c *sharedClient) release() {
	if c.users--; c.users == 0 {
		go c.Close()
	}
}

// connect gives the call its session's client.
func (c *call) connect() error {
	all, s := &c.console.sessions, c.session
	all.mu.Lock()
	defer all.mu.Unlock()
	if s.client != nil && time.Since(s.client.began) > clientAge {
		s.detach()
	}
	if s.client == nil {
		cl, err := c.console.newClient(s.credential)
		if err != nil {
			return err
		}
		s.client = &sharedClient{Client: cl, began: time.Now(), users: 1, idle: time.AfterFunc(clientIdle, func() {
			all.mu.Lock()
			defer all.mu.Unlock()
			s.detach()
		})}
	}
	shared := s.client
	shared.users++
	shared.idle.Reset(clientIdle)
	c.cl, c.adm, c.admin = shared.Client, kadm.NewClient(shared.Client), admin.New(shared.Client)
	c.cleanup = append(c.cleanup, func() {
		all.mu.Lock()
		defer all.mu.Unlock()
		shared.release()
	})
	return nil
}

func (c *call) token() string {
	token, _ := strings.CutPrefix(c.r.Header.Get("Authorization"), "Bearer ")
	return token
}

// authenticate finds the call's session. A password in the request makes one that ends with the call.
func (c *call) authenticate() error {
	all := &c.console.sessions
	if !c.console.loginRequired() {
		c.session = &all.anonymous
		return nil
	}
	if user, password, ok := c.r.BasicAuth(); ok {
		verified, err := c.verify(user, password)
		c.session = &session{credential: verified}
		c.cleanup = append(c.cleanup, func() {
			all.mu.Lock()
			defer all.mu.Unlock()
			c.session.detach()
		})
		return err
	}
	if c.session = all.find(c.token()); c.session == nil {
		return refuse(http.StatusUnauthorized, "log in, or send a user's password with Basic authentication")
	}
	return nil
}

// verify logs in to the node's listener with each mechanism in turn, since a user may have a credential for only one.
func (c *call) verify(user, password string) (credential, error) {
	if user == "" || password == "" || len(user)+len(password) > maxCredential {
		return credential{}, refuse(http.StatusUnauthorized, "give a user name and a password")
	}
	e, err := c.console.endpoint(true)
	if err == nil {
		err = c.take(c.console.logins)
	}
	if err != nil {
		return credential{}, err
	}
	for _, mechanism := range e.mechanisms {
		attempt := credential{user, password, mechanism}
		cl, err := c.console.newClient(attempt)
		if err != nil {
			return credential{}, err
		}
		err = cl.Ping(c.ctx)
		if cl.Close(); !errors.Is(err, kerr.SaslAuthenticationFailed) {
			return attempt, err
		}
	}
	return credential{}, refuse(http.StatusUnauthorized, "wrong user name or password")
}

type sessionView struct {
	LoginRequired bool `json:"login_required"`
	// User is empty unless the request has a valid token.
	User     string `json:"user"`
	ReadOnly bool   `json:"read_only"`
}

func (c *call) getSession() (sessionView, error) {
	v := sessionView{LoginRequired: c.console.loginRequired(),
		ReadOnly: c.console.Settings.Console == config.ConsoleReadOnly}
	if s := c.console.sessions.find(c.token()); s != nil {
		v.User = s.user
	}
	return v, nil
}

type loginRequest struct {
	User     string `json:"user"`
	Password string `json:"password"`
}

type loginResult struct {
	Token string `json:"token"`
}

func (c *call) logIn(in loginRequest) (out loginResult, err error) {
	if !c.console.loginRequired() {
		return out, invalid("this node does not authenticate clients; no login is needed")
	}
	verified, err := c.verify(in.User, in.Password)
	if err == nil {
		out.Token, err = c.console.sessions.add(verified)
	}
	return out, err
}

func (c *call) logOut() (done, error) {
	c.console.sessions.end(c.token())
	return done{}, nil
}
