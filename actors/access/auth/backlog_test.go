package auth

import (
	"slices"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"chronik/actors/actortest/stage"
	"chronik/actors/cluster"
	"chronik/protocol/config"
	"chronik/protocol/sasl"
)

func (*idleSocket) Unrestrict() {}

// loginScene is a PLAIN listener with a simulated clock. It holds connections back as the broker does.
type loginScene struct {
	*Service
	t        *testing.T
	stage    *stage.Stage
	waiting  int
	admitted []*Session
}

func newLoginScene(t *testing.T) *loginScene {
	s, _, err := open(config.SASLPlaintext, "sasl.enabled.mechanisms=PLAIN", nil)
	if err != nil {
		t.Fatal(err)
	}
	st := stage.New(t, 1)
	s.node, s.env.Clock = st.Node, st.Node.Env.Clock
	s.pendingLimit = minPending
	s.Listeners[0].successes, s.Listeners[0].failures = &metrics.Counter{}, &metrics.Counter{}
	s.Current.Store(true)
	s.ReviewBacklog(0)
	return &loginScene{Service: s, t: t, stage: st}
}

func (s *loginScene) setUsers(lines string) *cluster.Users {
	users, err := s.ParseUsers("", "", []byte(lines))
	if err != nil {
		s.t.Fatal(err)
	}
	im := *s.node.View.Image()
	im.Users = users
	s.node.View.Publish(&im)
	return users
}

// second lets a second pass, in which some of the admitted clients log in.
func (s *loginScene) second(logins int) {
	s.stage.Passed += time.Second
	s.ReviewBacklog(s.waiting)
	for ; s.waiting > 0 && !s.MustWait(s.Listeners[0]); s.waiting-- {
		s.admitted = append(s.admitted, s.Admit(s.Listeners[0], &idleSocket{}))
	}
	for _, x := range s.admitted {
		if logins > 0 && x.Pending() {
			logins--
			_ = x.Handshake(sasl.Plain, 1)
			_, _, job := x.Authenticate([]byte("\x00app\x00secret"))
			x.Finish(&JobReply{Outcome: job.outcome()})
		}
	}
}

func TestBurstOfLoginsWaits(t *testing.T) {
	s := newLoginScene(t)
	s.setUsers("app=secret")
	s.waiting = 1500
	for range 30 {
		s.second(50)
	}
	if n := s.Listeners[0].successes.Get(); n != 1500 {
		t.Errorf("%d of 1500 clients have logged in", n)
	}
}

func TestFloodDelaysLoginsOnce(t *testing.T) {
	for logins, delay := range map[int]time.Duration{0: progressInterval, 20: loginTimeout} {
		s := newLoginScene(t)
		s.setUsers("app=secret")
		s.waiting = minPending
		for range 100 {
			s.waiting += 100
			s.second(logins)
			if (s.waiting > 0) != (s.stage.Passed < delay) || len(s.pending) > minPending {
				t.Fatalf("%d logins a second: after %v, %d wait and %d are pending", logins, s.stage.Passed, s.waiting, len(s.pending))
			}
		}
		s.stage.Passed += loginTimeout
		s.second(0)
		s.waiting = minPending
		s.second(0)
		if s.waiting == 0 {
			t.Error("a burst after the flood does not wait")
		}
	}
}

func TestPasswordIsDerivedOnce(t *testing.T) {
	s := newLoginScene(t)
	expect := func(user string, valid ...string) {
		t.Helper()
		for _, password := range []string{"old", "new", "", "old"} {
			if o := s.checkPassword(user, password); o.Done != slices.Contains(valid, password) || o.Done != (o.credential != nil) {
				t.Errorf("%s with %q: %+v", user, password, o)
			}
		}
	}
	users := s.setUsers("app=old\nother=x")
	expect("app", "old")
	for _, c := range users.ByName["app"] {
		clear(c.Salt) // deriving the key again would fail
	}
	expect("app", "old")
	expect("other")
	s.setUsers("app=new")
	expect("app", "new")
	s.setUsers("other=x")
	expect("app")
}
