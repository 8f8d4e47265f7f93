package httpserver

import (
	"crypto/rand"
	"net/http"
	"strings"
	"time"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/httpserver/ticket"
	"chronik/protocol/acl"
)

// A token of the catalog is a ticket with the user's password. Each request with it logs in as if it had that password,
// so tokens need no checks, throttling or audit events of their own. The tokens of a user share
// sessions, which a logout ends.
const (
	tokensPath = admincall.CatalogPath + "/v1/oauth/tokens"
	forCatalog = "catalog"
	tokenAge   = time.Hour
	// noLoginToken is issued where no login is needed, and stands for no credentials.
	noLoginToken = "anonymous"
	// maxPassword keeps a token within the limit on headers.
	maxPassword  = 1024
	maxTokenForm = 8 << 10
)

// translateCredentials turns a token, or the client credentials in a form, into Basic authentication.
func (c *catalog) translateCredentials(w http.ResponseWriter, r *http.Request) *catalogError {
	if r.URL.Path == tokensPath {
		if err := parseTokenForm(w, r); err != nil {
			return err
		}
		if password := r.PostForm.Get("client_secret"); password != "" {
			user := r.PostForm.Get("client_id")
			if user == "" || strings.Contains(user, ":") {
				return catalogErrorf(http.StatusUnauthorized, "give the credential as USER:PASSWORD")
			}
			r.SetBasicAuth(user, password)
		}
	}
	switch scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " "); {
	case !strings.EqualFold(scheme, "Bearer"):
	case token == noLoginToken:
		r.Header.Del("Authorization")
	case cluster.ForCatalog(token):
		user, password, err := c.openToken(token)
		if err != nil {
			return err
		}
		r.SetBasicAuth(user, password)
	}
	return nil
}

func parseTokenForm(w http.ResponseWriter, r *http.Request) *catalogError {
	r.Body = http.MaxBytesReader(w, r.Body, maxTokenForm)
	if err := r.ParseForm(); err != nil {
		return catalogErrorf(http.StatusBadRequest, "the request must be a URL-encoded form of at most %d bytes", maxTokenForm)
	}
	return nil
}

func (c *catalog) openToken(token string) (user, password string, _ *catalogError) {
	id, _, _ := strings.Cut(token, "_")
	session := c.node.View.Image().Sessions[id]
	if session.Key == nil { // another node may just have begun it
		im, current := c.image()
		session = im.Sessions[id]
		if session.Key == nil && !current {
			return "", "", errCatalogStale
		}
	}
	t, ok := ticket.Open(token, session.Key, forCatalog)
	if !ok || !c.node.Env.Clock.Now().Before(t.Expires) {
		return "", "", catalogErrorf(http.StatusUnauthorized, "the token has expired or was revoked; log in again")
	}
	return session.User, t.Secret, nil
}

// issueToken answers a request that has logged in. Iceberg's Java client renews its token by an exchange.
func (c *catalog) issueToken(w http.ResponseWriter, r *http.Request) *catalogError {
	if err := parseTokenForm(w, r); err != nil {
		return err
	}
	switch r.PostForm.Get("grant_type") {
	case "client_credentials", "urn:ietf:params:oauth:grant-type:token-exchange":
	default:
		return catalogErrorf(http.StatusBadRequest, "grant_type must be client_credentials")
	}
	token := noLoginToken
	if CallerOf(r).Subject.Principal != acl.Anonymous {
		var err *catalogError
		if token, err = c.sealToken(r); err != nil {
			return err
		}
	}
	w.Header().Set("Cache-Control", "no-store")
	answerHTTP(w, http.StatusOK, struct {
		Token     string `json:"access_token"`
		Type      string `json:"token_type"`
		Issued    string `json:"issued_token_type"`
		ExpiresIn int    `json:"expires_in"`
	}{token, "bearer", "urn:ietf:params:oauth:token-type:access_token", int(tokenAge.Seconds())})
	return nil
}

func (c *catalog) sealToken(r *http.Request) (string, *catalogError) {
	user, password, basic := r.BasicAuth()
	if !basic || len(password) > maxPassword {
		return "", catalogErrorf(http.StatusBadRequest, "tokens are issued for passwords of up to %d bytes; "+
			"send other credentials with each request", maxPassword)
	}
	if err := c.node.View.Image().Require(cluster.Level5, "a table"); err != nil {
		return "", catalogErrorf(http.StatusBadRequest, "%v", err)
	}
	expires := c.node.Env.Clock.Now().Add(tokenAge)
	id, key, err := c.sessionUntil(user, expires)
	token := ""
	if err == nil {
		token, err = ticket.Ticket{Secret: password, Expires: expires}.Seal(id, key, forCatalog)
	}
	if err != nil {
		return "", catalogErrorf(http.StatusServiceUnavailable, "%v", err)
	}
	return token, nil
}

// sessionUntil returns a session of the user that lasts until a time. It begins a new one every tokenAge.
func (c *catalog) sessionUntil(user string, until time.Time) (id string, key []byte, _ error) {
	c.image() // catch up, so that an ended session is not reused
	c.issuing.Lock()
	defer c.issuing.Unlock()
	for id, s := range c.node.View.Image().Sessions {
		if s.User == user && cluster.ForCatalog(id) && s.Expiry >= until.UnixMilli() {
			return id, s.Key, nil
		}
	}
	if c.sessions.CutOff() {
		return "", nil, ticket.ErrNoQuorum
	}
	id, key = cluster.CatalogSession+rand.Text(), ticket.NewKey()
	return id, key, c.sessions.Change(cluster.SessionChange{Now: c.node.Env.Clock.Now().UnixMilli(), ID: id,
		Begin: &cluster.Session{User: user, Key: key, Expiry: until.Add(tokenAge).UnixMilli()}}, false)
}
