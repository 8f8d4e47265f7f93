package inprocess

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"chronik/actors"
	"chronik/actors/access/auth"
	"chronik/actors/broker"
	"chronik/actors/httpserver"
	"chronik/actors/message"
	"chronik/actors/netio"
	"chronik/actors/objectstore/backend"
	"chronik/protocol/config"
	"chronik/protocol/version"
)

// Options are the settings of a cluster.
type Options struct {
	// Dir is the directory for the data of the nodes, in node-1, node-2, …; a test gives t.TempDir().
	Dir string
	// Nodes is the number of nodes. 0 means one, which runs standalone.
	Nodes int
	// Configs are broker configs by their Kafka names, as in the config file.
	Configs map[string]string
	// NodeConfigs, if set, returns more configs for a node, such as its listeners. The listener named PLAINTEXT,
	// or else the first, is at the node's entry of Addrs, whatever address it names.
	NodeConfigs func(node int) map[string]string
	// Log is the logger; nil: nothing is logged.
	Log *slog.Logger
	// Fatal is called with the reason when a node has to stop itself. If Fatal is nil, the program panics.
	Fatal func(node int, why string)
	// ObjectStore is the URL for tiered storage and backups, such as "file://" + t.TempDir(); "": none.
	ObjectStore string
	// HTTP gives each node an HTTP port on 127.0.0.1, for metrics, probes and the schema registry; see Cluster.URLs.
	HTTP bool
}

// patience bounds how long a node may take to serve, and to stop.
const patience = 30 * time.Second

// Cluster is a set of nodes on this machine. Its methods must not be called concurrently.
type Cluster struct {
	o     Options
	nodes []*node
}

type node struct {
	settings config.Settings
	runtime  *actors.Runtime
	handle   *broker.Handle     // nil: stopped
	http     *httpserver.Server // nil: stopped, or without Options.HTTP
}

// Start starts a cluster, and returns once every node serves clients.
func Start(o Options) (*Cluster, error) {
	if o.Dir == "" {
		return nil, fmt.Errorf("inprocess: Options.Dir is required; in a test, use t.TempDir()")
	}
	o.Nodes = max(o.Nodes, 1)
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	perNode := 2
	if o.HTTP {
		perNode++
	}
	ports, err := freePorts(perNode * o.Nodes)
	if err != nil {
		return nil, err
	}
	c := &Cluster{o: o}
	for i := range o.Nodes {
		s := config.Settings{Mode: config.Standalone, KafkaPort: ports[i], BindAddr: "127.0.0.1", NodeID: int32(i + 1), DataDir: filepath.Join(o.Dir, "node-"+strconv.Itoa(i+1))}
		s.ObjectStore = o.ObjectStore
		if o.HTTP {
			s.MetricsPort = ports[2*o.Nodes+i]
		}
		s.Kafka = map[string]string{"autopilot.mode": string(config.AutopilotAdvise)} // tests rely on their placement
		maps.Copy(s.Kafka, o.Configs)
		if o.NodeConfigs != nil {
			maps.Copy(s.Kafka, o.NodeConfigs(i+1))
		}
		if o.Nodes > 1 {
			s.Mode, s.AdvertisedHost, s.AdvertisedPort = config.RaftCluster, "127.0.0.1", ports[i]
			s.RaftAddr, s.Bootstrap = address(ports[o.Nodes+i]), i == 0
			for j := range o.Nodes {
				if j != i {
					s.Peers = append(s.Peers, config.Peer{ID: int32(j + 1), Addr: address(ports[o.Nodes+j])})
				}
			}
		}
		c.nodes = append(c.nodes, &node{settings: s})
	}
	for i := range c.nodes {
		if err := c.launch(i); err != nil {
			c.Stop()
			return nil, err
		}
	}
	for i := range c.nodes {
		if err := c.await(i); err != nil {
			c.Stop()
			return nil, err
		}
	}
	// A cluster with a cut link still works, so the end of this wait is no error.
	for began := time.Now(); !c.connected() && time.Since(began) < patience; {
		time.Sleep(10 * time.Millisecond)
	}
	return c, nil
}

// connected reports whether every node lists all members to its clients. A node is ready once it has a majority.
func (c *Cluster) connected() bool {
	for _, n := range c.nodes {
		view := n.handle.Node.View
		for _, peer := range c.nodes {
			id := peer.handle.Node.View.NodeID
			registered, known := peer.handle.Node.View.Image().Nodes[id], view.Image().Nodes[id]
			if registered == nil {
				continue
			}
			// A founder can be ready before it has registered its address.
			listed := len(c.nodes) == 1 || registered.ControllerOnly || registered.Host != "" || registered.Listeners != ""
			if !listed || known == nil || known.Port != registered.Port || !view.Online(id) {
				return false
			}
		}
	}
	return true
}

func address(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

// freePorts returns n ports on which nobody listens.
func freePorts(n int) (ports []int, err error) {
	for len(ports) < n {
		port, err := netio.ReservePort()
		if err != nil {
			return nil, err
		}
		if !slices.Contains(ports, port) {
			ports = append(ports, port)
		}
	}
	return ports, nil
}

// Addrs returns the Kafka addresses of all nodes, for a client's bootstrap servers.
func (c *Cluster) Addrs() (addrs []string) {
	for _, n := range c.nodes {
		addrs = append(addrs, address(n.settings.KafkaPort))
	}
	return addrs
}

// URLs returns the base URLs of all nodes' HTTP ports, such as "http://127.0.0.1:40123", or nil without Options.HTTP.
// A node keeps its URL when it restarts.
func (c *Cluster) URLs() (urls []string) {
	if !c.o.HTTP {
		return nil
	}
	for _, n := range c.nodes {
		urls = append(urls, "http://"+address(n.settings.MetricsPort))
	}
	return urls
}

// RegistryURLs returns the URLs of the schema registry on all nodes, or nil without Options.HTTP.
func (c *Cluster) RegistryURLs() []string {
	urls := c.URLs()
	for i := range urls {
		urls[i] += httpserver.RegistryPath
	}
	return urls
}

func (c *Cluster) launch(i int) error {
	n := c.nodes[i]
	fatal := func(why string) {
		if c.o.Fatal == nil {
			panic(fmt.Sprintf("node %d: %s", i+1, why))
		}
		c.o.Fatal(i+1, why)
		select {} // the state of this node can no longer be trusted
	}
	log, m := c.o.Log.With("node", i+1), metrics.NewSet()
	settings, e := n.settings, netio.NewEnv(log, fatal)
	e.TokenFiles = netio.TokenFiles(settings.LinkTokenFiles)
	var err error
	if e.Objects, err = backend.NewClient(&settings); err != nil {
		return err
	}
	e.DataDirURL = backend.DataDirURL(&settings)
	if e.Tables, err = backend.NewTables(&settings, e.Objects); err != nil {
		return err
	}
	e.SignAWS = backend.NewSigner(&settings).Sign
	n.runtime = actors.NewRuntime(m, log, fatal)
	o := broker.Options{Settings: &settings, Env: e, Runtime: n.runtime, Metrics: m, Release: version.Number}
	if err := n.start(o); err != nil {
		n.runtime.Close()
		return fmt.Errorf("node %d: %w", i+1, err)
	}
	return nil
}

// start opens the HTTP port, if there is one, and starts the broker. After an error, neither runs.
func (n *node) start(o broker.Options) (err error) {
	if o.Auth, err = auth.Open(o.Env, o.Settings); err != nil {
		return err
	}
	var server *httpserver.Server
	if port := o.Settings.MetricsPort; port != 0 {
		server, err = httpserver.Start(address(port), httpserver.Options{Settings: o.Settings, Log: o.Env.Log,
			Metrics: o.Metrics, Auth: o.Auth, Services: httpserver.Services()})
		if err != nil {
			return fmt.Errorf("HTTP port: %w", err)
		}
	}
	h, err := broker.Start(o)
	if err != nil {
		server.Close()
		return err
	}
	if server != nil {
		httpserver.RegisterClusterMetrics(h.Node)
		server.Attach(h)
	}
	n.handle, n.http = h, server
	return nil
}

// await waits until a node serves clients.
func (c *Cluster) await(i int) error {
	began := time.Now()
	for why := ""; ; {
		reply, err := c.ask(i, func(to message.ReplyTo) any { return &message.NodeReady{ReplyTo: to} })
		if err == nil {
			r := reply.(*message.NodeReadyReply)
			if r.Ready {
				return nil
			}
			why = r.Why
		}
		if time.Since(began) > patience {
			return fmt.Errorf("node %d is not ready after %v: %s (%v)", i+1, patience, why, err)
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func (c *Cluster) ask(i int, build func(message.ReplyTo) any) (any, error) {
	return c.nodes[i].handle.Ask(build, patience)
}

// StopNode stops a node in an orderly way: it first hands over its leaderships. Then its actors stop, and
// the connections of its clients end, as with a server's process. Nodes are numbered from 1. Stopping a
// node again does nothing.
func (c *Cluster) StopNode(id int) error {
	n := c.nodes[id-1]
	if n.handle == nil {
		return nil
	}
	_, err := c.ask(id-1, func(to message.ReplyTo) any { return &message.Shutdown{ReplyTo: to} })
	n.http.Close()
	err = errors.Join(err, n.runtime.System.Root.StopFuture(n.handle.Broker).Wait())
	if objects := n.handle.Node.Env.Tables; objects != nil { // it is Objects, if there is one
		objects.Close()
	}
	n.runtime.Close()
	n.handle, n.http = nil, nil
	return err
}

// Restart starts a stopped node with its data on disk, and returns once it serves clients.
func (c *Cluster) Restart(id int) error {
	if c.nodes[id-1].handle != nil {
		return fmt.Errorf("node %d is already running", id)
	}
	if err := c.launch(id - 1); err != nil {
		return err
	}
	return c.await(id - 1)
}

// Stop stops all nodes.
func (c *Cluster) Stop() {
	for i := range c.nodes {
		_ = c.StopNode(i + 1) // what was acknowledged is on disk, whatever the error is
	}
}
