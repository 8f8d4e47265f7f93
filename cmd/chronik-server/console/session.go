package console

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"net/http"
	"strings"
	"sync"
	"time"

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
	if s == nil || time.Since(s.began) > sessionAge || !s.expires.IsZero() && time.Now().After(s.expires) {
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
	c.admin = admin.New(shared.Client)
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

// authenticate finds the call's session. A password or an OAuth token in the request makes one that ends with the call.
func (c *call) authenticate() error {
	all := &c.console.sessions
	if !c.console.loginRequired() {
		c.session = &all.anonymous
		return nil
	}
	if user, password, basic := c.r.BasicAuth(); basic || isJWT(c.token()) {
		in := loginRequest{User: user, Password: password}
		if !basic {
			in.OAuthToken = c.token()
		}
		verified, err := c.verify(in)
		c.session = &session{credential: verified}
		c.cleanup = append(c.cleanup, func() {
			all.mu.Lock()
			defer all.mu.Unlock()
			c.session.detach()
		})
		return err
	}
	if c.session = all.find(c.token()); c.session == nil {
		return refuse(http.StatusUnauthorized,
			"log in, or send a user's password with Basic authentication, or an OAuth token")
	}
	return nil
}

type sessionView struct {
	LoginRequired bool `json:"login_required"`
	// Methods has "password" and "token", if a listener takes them.
	Methods []string `json:"login_methods"`
	// User is empty unless the request has a valid token.
	User     string `json:"user"`
	ReadOnly bool   `json:"read_only"`
}

func (c *call) getSession() (sessionView, error) {
	if c.console.Settings.Mode == config.RaftCluster && len(c.console.Node.View.Image().Nodes) == 0 {
		return sessionView{}, refuse(http.StatusServiceUnavailable, "this node has not joined its cluster yet; try again")
	}
	v := sessionView{LoginRequired: c.console.loginRequired(), Methods: c.console.loginMethods(),
		ReadOnly: c.console.Settings.Console == config.ConsoleReadOnly}
	if s := c.console.sessions.find(c.token()); s != nil {
		v.User = s.user
	}
	return v, nil
}

type loginRequest struct {
	User       string `json:"user,omitempty"`
	Password   string `json:"password,omitempty"`
	OAuthToken string `json:"oauth_token,omitempty"`
}

func (c *call) verify(in loginRequest) (credential, error) {
	if in.OAuthToken != "" {
		return c.verifyToken(strings.TrimSpace(in.OAuthToken))
	}
	return c.verifyPassword(in.User, in.Password)
}

type loginResult struct {
	Token string `json:"token"`
}

func (c *call) logIn(in loginRequest) (out loginResult, err error) {
	if !c.console.loginRequired() {
		return out, invalid("this node does not authenticate clients; no login is needed")
	}
	verified, err := c.verify(in)
	if err == nil {
		out.Token, err = c.console.sessions.add(verified)
	}
	return out, err
}

func (c *call) logOut() (done, error) {
	c.console.sessions.end(c.token())
	return done{}, nil
}
