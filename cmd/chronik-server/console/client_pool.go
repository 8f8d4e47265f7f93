package console

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/autopilot/availability"
	"chronik/cmd/chronik-server/admin"
	"chronik/protocol/kafka"
)

const (
	// clientIdle is how long a Kafka client stays open after its last request.
	clientIdle = 30 * time.Second
	// clientAge is how long a client is reused, so that changes to listeners and certificates take effect.
	clientAge = time.Minute
	// cutOffAge replaces clientAge on a node without contact with the quorum, which cannot see the other nodes change.
	cutOffAge = 15 * time.Second
	// maxClients bounds the pool. Further clients are closed when their request ends.
	maxClients = 256
)

// clientPool caches one Kafka client for each credential in use.
type clientPool struct {
	mu   sync.Mutex
	open map[credential]*sharedClient
}

type sharedClient struct {
	*kgo.Client
	admin *admin.Client
	// route is nil unless the node is cut off. Its first call may point the client at a peer, so the client must only read.
	route   func() error
	online  map[kafka.NodeID]bool // as of the client's creation; after a change, it might ask a node that is cut off
	expires time.Time
	users   int // reference count: one per call, and one while the client is pooled
	idle    *time.Timer
}

func (c *sharedClient) release() {
	c.users--
	if c.users == 0 {
		go c.Close()
	}
}

func (p *clientPool) remove(key credential) {
	if cl := p.open[key]; cl != nil {
		cl.idle.Stop()
		cl.release()
		delete(p.open, key)
	}
}

func (p *clientPool) close(key credential) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.remove(key)
}

func (p *clientPool) closeAll() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for key := range p.open {
		p.remove(key)
	}
}

func (s *Console) onlineNodes() map[kafka.NodeID]bool {
	online := map[kafka.NodeID]bool{}
	for id := range s.Node.View.Image().Nodes {
		online[id] = s.Node.View.Online(id)
	}
	return online
}

func (s *Console) newSharedClient(key credential) (*sharedClient, error) {
	client, cl, err := s.newClient(key)
	if err != nil {
		return nil, err
	}
	shared := &sharedClient{Client: cl, admin: client, online: s.onlineNodes(),
		expires: time.Now().Add(clientAge)}
	if !availability.InContact(s.Node.View) {
		shared.expires = time.Now().Add(cutOffAge)
		// Calls share the result, so no single one may cancel it. PreferQuorum has its own timeouts.
		shared.route = sync.OnceValue(func() error { return client.Cluster.PreferQuorum(context.Background(), admin.ReadFromPeer) })
	}
	return shared, nil
}

// connect gives the call the client of its credential.
func (c *call) connect() error {
	shared, err := c.borrowClient()
	if err != nil {
		return err
	}
	c.admin = shared.admin
	if shared.route == nil {
		return nil
	}
	if c.route.method == http.MethodGet {
		c.noteMissing("the latest changes", shared.route())
		return nil
	}
	local, cl, err := c.console.newClient(c.session.credential)
	if err != nil {
		return err
	}
	c.admin = local
	c.cleanup = append(c.cleanup, cl.Close)
	err = local.Cluster.PreferQuorum(c.ctx, admin.SuggestPeer)
	if errors.Is(err, admin.ErrMisdirected) {
		return err
	}
	c.noteMissing("current metadata", err)
	return nil
}

// borrowClient holds the pool's client for the call's credential until the call ends.
func (c *call) borrowClient() (*sharedClient, error) {
	p, key := &c.console.clients, c.session.credential
	p.mu.Lock()
	defer p.mu.Unlock()
	shared := p.open[key]
	if shared != nil && time.Now().Before(shared.expires) && maps.Equal(shared.online, c.console.onlineNodes()) {
		shared.idle.Reset(clientIdle)
	} else {
		p.remove(key)
		var err error
		shared, err = c.console.newSharedClient(key)
		if err != nil {
			return nil, err
		}
		if len(p.open) < maxClients {
			p.open[key] = shared
			shared.users = 1
			shared.idle = time.AfterFunc(clientIdle, func() { p.close(key) })
		}
	}
	shared.users++
	c.checkLogin = sync.OnceValue(func() error {
		ctx, cancel := c.partContext()
		defer cancel()
		_, err := shared.SeedBrokers()[0].RetriableRequest(ctx, kmsg.NewPtrApiVersionsRequest())
		return err
	})
	c.cleanup = append(c.cleanup, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		shared.release()
	})
	return shared, nil
}
