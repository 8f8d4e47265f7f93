package api

import (
	"cmp"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/access/auth"
	"chronik/actors/access/gate"
	"chronik/actors/access/throttle"
	"chronik/actors/cluster"
	"chronik/protocol/acl"
	"chronik/protocol/config"
	"chronik/wal"
)

// Client is the state that the calls of a connection share. It belongs to the connection actor.
type Client struct {
	Node   *actors.Node
	Shared *Shared
	// Host is the client's address, formatted as in DescribeGroups: "/192.0.2.1". Port is its port.
	Host string
	Port int32
	// LocalHost and LocalPort are this node's address for the client: the one that its listener advertises, or
	// else the local address of the connection.
	LocalHost string
	LocalPort int32
	// Software is the client's name and version from ApiVersions (KIP-511), separated by a space.
	Software string
	// Principal is who the client is, as ACLs name it: "User:alice". It is Anonymous until the connection
	// has authenticated the client, and must not change after the first request that needs authorization.
	Principal string
	// Claim is what the client's token says about its groups. It may change when the client authenticates again.
	Claim acl.Claim
	// Listener is the name of the listener that accepted the connection.
	Listener string
	// DefaultListener is set if that is the one that --kafka-port refers to.
	DefaultListener bool
	// Session is the state of the client's authentication.
	Session *auth.Session
	// Throttle has the connection's quotas.
	Throttle *throttle.Client

	user     string // see SetUser
	id       string // client id of the ApiVersions request
	sessions sessions
	shares   shareSessions
	topics   topicConfigs
	schemas  schemaChecks
	mapped   rackLookup
	cold     int64 // bytes charged to Shared.coldBytes for unfinished fetches
	// recompressed is the client's part of Shared.recompressed. Replicas decrease it.
	recompressed atomic.Int64
	// sentAway has the client's last redirect to another replica, by partition.
	sentAway map[wal.GroupID]redirect
	lag      lagTrend
	pace     fetchPace
	unsent   atomic.Int64   // see UnsentFetchMemory
	fetching *fetchActivity // nil until the first fetch
	begun    bool           // it has sent a request other than those of SASL
	// referable is set if the client can be sent to other brokers, until it gets usable metadata; see referral.go.
	referable  bool
	notKafkaJS bool // its ApiVersions request says so

	gate      *gate.Gate
	verdicts  gate.Cache
	unaudited func(outcome, reason string) // writes the command or admin call under way to the audit log; may be nil
	pending   *pendingChanges              // of the request under way; may be nil
	commits   commitSeries

	unconfirmed map[wal.GroupID]struct{} // partitions that got batches with acks=0
	slow        *slowProducer            // may be nil
}

// Anonymous is the principal of clients that have not authenticated.
const Anonymous = acl.Anonymous

// NewClient returns the state of a new connection. local and remote are addresses of the form host:port.
func NewClient(node *actors.Node, shared *Shared, local, remote string) *Client {
	c := &Client{Node: node, Shared: shared, Principal: Anonymous, Listener: "PLAINTEXT"}
	c.gate, c.Throttle = gate.Of(node), shared.throttle.NewClient(node.Config, node.View, node.Env.Clock)
	c.LocalHost, c.LocalPort = splitAddress(local)
	host, port := splitAddress(remote)
	c.Host, c.Port = "/"+host, port
	return c
}

// SetUser says whose share of the node's pools the connection uses; see budget.Pool. Call it once, before any request
// but those of the login.
func (c *Client) SetUser(user string) { c.user, c.sessions.user = user, user }

// Address returns the client's IP address, as ACLs and quotas name it.
func (c *Client) Address() string { return strings.TrimPrefix(c.Host, "/") }

// Close releases what the connection holds on the node. It passes tell the messages that release the
// records which share sessions have acquired.
func (c *Client) Close(tell func(*actor.PID, any)) {
	c.finishAudit(unknownOutcome, "")
	c.recordPending(nil)
	c.Throttle.Leave()
	c.Shared.fetching.remove(c.fetching)
	c.schemas.drop()
	c.sessions.clear(c.Shared)
	c.Shared.coldBytes.Add(c.user, -c.cold)
	c.cold = 0
	c.Shared.recompressed.Add(c.user, -max(c.recompressed.Swap(0), 0))
	for _, k := range slices.SortedFunc(maps.Keys(c.shares), func(a, b shareKey) int { return cmp.Or(cmp.Compare(a.group, b.group), cmp.Compare(a.member, b.member)) }) {
		for _, m := range c.forgetShare(c.shares[k]) {
			tell(c.Node.Shares, m)
		}
	}
}

func splitAddress(addr string) (host string, port int32) {
	h, p, err := net.SplitHostPort(addr)
	if err != nil {
		return addr, 0
	}
	n, err := strconv.ParseInt(p, 10, 32)
	if err != nil {
		return h, 0
	}
	return h, int32(n)
}

// topicConfigs caches effective topic configurations, since every produced batch needs one. They are
// valid for one image and one broker configuration.
type topicConfigs struct {
	image  *cluster.Image
	broker *config.Broker
	known  map[string]*config.Topic
}

// topicConfig returns the topic's effective configuration. Invalid overrides are skipped; the topic's
// replicas log them.
func (c *Client) topicConfig(im *cluster.Image, t *cluster.Topic) *config.Topic {
	b := c.Node.Config()
	if c.topics.image != im || c.topics.broker != b {
		c.topics = topicConfigs{image: im, broker: b, known: map[string]*config.Topic{}}
	}
	if cfg := c.topics.known[t.Name]; cfg != nil {
		return cfg
	}
	cfg, _ := config.EffectiveTopic(t.Configs, b)
	c.topics.known[t.Name] = cfg
	return cfg
}
