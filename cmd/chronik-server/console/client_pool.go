package console

import (
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/cmd/chronik-server/admin"
)

const (
	// clientIdle is how long a Kafka client stays open after its last request.
	clientIdle = 30 * time.Second
	// clientAge is how long a client is reused, so that changes to listeners and certificates take effect.
	clientAge = time.Minute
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
	began time.Time
	users int // reference count: one per call, and one while the client is pooled
	idle  *time.Timer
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

// connect gives the call the client of its credential.
func (c *call) connect() error {
	p, key := &c.console.clients, c.session.credential
	p.mu.Lock()
	defer p.mu.Unlock()
	shared := p.open[key]
	if shared != nil && time.Since(shared.began) <= clientAge {
		shared.idle.Reset(clientIdle)
	} else {
		p.remove(key)
		cl, err := c.console.newClient(key)
		if err != nil {
			return err
		}
		shared = &sharedClient{Client: cl, began: time.Now()}
		if len(p.open) < maxClients {
			p.open[key] = shared
			shared.users = 1
			shared.idle = time.AfterFunc(clientIdle, func() { p.close(key) })
		}
	}
	shared.users++
	c.admin = admin.New(shared.Client)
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
	return nil
}
