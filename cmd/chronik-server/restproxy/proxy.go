package restproxy

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"chronik/actors"
	"chronik/actors/access/gate"
	"chronik/actors/broker"
	"chronik/actors/httpserver"
	"chronik/actors/node/metric"
	"chronik/actors/registry"
	"chronik/protocol/acl"
)

// Path is where the HTTP port serves the proxy.
const Path = "/rest"

const v3Cluster = "/v3/clusters/{cluster}"

// routes maps a path and a method to a handler. A handler that returns a failure has not answered.
var routes = map[string]map[string]func(*call) *failure{
	"/{$}":                                   {"GET": (*call).root},
	"/topics":                                {"GET": (*call).topicsV2},
	"/topics/{topic}":                        {"GET": (*call).topicV2, "POST": (*call).produceV2},
	"/topics/{topic}/partitions/{partition}": {"POST": (*call).produceV2},

	"/v3/clusters":                              {"GET": (*call).clustersV3},
	v3Cluster:                                   {"GET": (*call).clustersV3},
	v3Cluster + "/topics":                       {"GET": (*call).topicsV3},
	v3Cluster + "/topics/{topic}":               {"GET": (*call).topicsV3},
	v3Cluster + "/topics/{topic}/records":       {"POST": (*call).produceV3},
	v3Cluster + "/topics/{topic}/records:batch": {"POST": (*call).produceBatchV3},
}

var writeTopic = gate.On(acl.Topic, acl.Write)

// Proxy is the REST proxy of a node, for all its ports. The zero value is ready for Service.
type Proxy struct {
	// Confluent is --rest-proxy-confluent. It must be set before Attach.
	Confluent bool

	node      *actors.Node
	registry  *registry.Service
	memory    memory
	pauses    pauses
	producers producerPool
	encoders  chan struct{} // limits the records that are encoded with a schema at a time
	turn      atomic.Uint32 // rotates the partition of records without a key

	durable, refused, unknown *metrics.Counter

	stopping context.Context // canceled by Drain
	stop     context.CancelFunc
	running  sync.RWMutex // each request holds a read lock; Drain takes the write lock for good
}

// Attach gives the proxy its broker. It must precede the Attach of its ports.
func (p *Proxy) Attach(h *broker.Handle) {
	p.node, p.registry = h.Node, h.Registry
	p.memory.limit, p.memory.freed = h.Node.Budget.RESTProxy(), make(chan struct{}, 1)
	p.encoders = make(chan struct{}, h.Node.Budget.ValidationWorkers())
	p.stopping, p.stop = context.WithCancel(context.Background())
	records := func(outcome string) *metrics.Counter {
		return h.Node.Metrics.NewCounter(metric.Name("chronik_rest_proxy_records_total", "outcome", outcome))
	}
	p.durable = records("durable")
	p.refused = records("refused")
	p.unknown = records("unknown")
	h.Node.Metrics.NewGauge("chronik_rest_proxy_memory_bytes", func() float64 { return float64(p.memory.pool.Load()) })
}

// Drain refuses new requests, ends streams, and waits for the requests under way. Call it once, after Attach.
func (p *Proxy) Drain(timeout time.Duration) {
	p.stop()
	drained, done := context.WithCancel(context.Background())
	go func() {
		p.running.Lock()
		done()
	}()
	sleep(drained, timeout)
}

var errStopping = fail(http.StatusServiceUnavailable, "the node is shutting down; try another one")

// Service returns the proxy's entry in a port's service table: below Path, or at the root if prefix is empty.
func (p *Proxy) Service(prefix string) httpserver.Service {
	paths := []string{prefix + "/"}
	if prefix != "" {
		paths = append(paths, prefix)
	}
	return httpserver.Service{Paths: paths, Access: httpserver.PerResource, Queued: true,
		Needs: []gate.Permission{writeTopic},
		Refusal: func(w http.ResponseWriter, r *http.Request, status int, why string) {
			writeFailure(w, r, guardFailure(status, why))
		},
		Routes: func(port *httpserver.Server) httpserver.Routes {
			all, handler := httpserver.Routes{}, p.handler(port, prefix)
			for _, path := range paths {
				all[path] = handler
			}
			return all
		}}
}

func (p *Proxy) handler(port *httpserver.Server, prefix string) http.HandlerFunc {
	mux := http.NewServeMux()
	mux.HandleFunc(prefix+"/", func(w http.ResponseWriter, r *http.Request) {
		writeFailure(w, r, fail(http.StatusNotFound, "no such route; this proxy only produces records and lists topics"))
	})
	for path, methods := range routes {
		bases := []string{prefix}
		if strings.HasPrefix(path, "/v3/") {
			bases = append(bases, prefix+"/kafka") // as in Confluent Cloud
		}
		for _, base := range bases {
			mux.HandleFunc(base+path, func(w http.ResponseWriter, r *http.Request) {
				c := &call{Proxy: p, port: port, base: base, w: w, r: r, caller: httpserver.CallerOf(r),
					topic: r.PathValue("topic"), v3: strings.HasPrefix(path, "/v3/")}
				if f := c.serve(methods); f != nil {
					refusals := metric.Name("chronik_rest_proxy_refusals_total", "status", strconv.Itoa(f.status))
					p.node.Metrics.GetOrCreateCounter(refusals).Inc()
					c.setRetryAfter()
					writeFailure(w, r, f)
				}
			})
		}
	}
	return func(w http.ResponseWriter, r *http.Request) {
		path := strings.TrimSuffix(r.URL.Path, "/") // a final slash makes no difference
		if path == prefix {
			path += "/"
		}
		if path != r.URL.Path {
			r = r.WithContext(r.Context())
			r.URL = &url.URL{Path: path}
		}
		mux.ServeHTTP(w, r)
	}
}
