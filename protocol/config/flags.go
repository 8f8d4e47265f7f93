package config

import "strings"

// Option is a command line option. It can also be set by an environment variable, or in the config file.
type Option struct {
	Name    string // name of the flag without dashes, and key in the config file
	Env     string
	Keys    []string // Kafka's names of it, which the config file may use, too
	Type    Type     // TypeBoolean, TypeInt or TypeString
	Default string   // as shown by --help
	Value   string   // placeholder for the value in --help
	Doc     string
	Group   string
	Raft    bool // given after the command raft-cluster

	scope scope
}

// The groups of --help.
const (
	groupNode     = "Identity and storage"
	groupListen   = "Clients"
	groupObserve  = "Logging and metrics"
	groupSecurity = "Security"
	groupRaft     = "Cluster"

	groupObjectStore = "Object store"
)

// Options has all options, in the order of --help.
var Options = []Option{
	{Name: "kafka-port", scope: perNode, Env: "CHRONIK_KAFKA_PORT", Type: TypeInt, Default: "9092", Value: "PORT", Group: groupListen,
		Doc: "port for Kafka clients"},
	{Name: "bind-addr", scope: perNode, Env: "CHRONIK_BIND_ADDR", Type: TypeString, Default: "0.0.0.0", Value: "ADDR", Group: groupListen,
		Doc: "local address to listen on, for clients and for metrics"},
	{Name: "advertised-addr", scope: perNode, Env: "CHRONIK_ADVERTISED_ADDR", Type: TypeString, Value: "HOST[:PORT]", Group: groupListen,
		Doc: "address that clients are told to connect to: HOST, HOST:PORT or [IPv6]:PORT; by default the address that the client used, or in a cluster this node's host in --peers"},
	{Name: "advertised-port", scope: perNode, Env: "CHRONIK_ADVERTISED_PORT", Type: TypeInt, Default: "the Kafka port", Value: "PORT", Group: groupListen,
		Doc: "port that clients are told to connect to"},
	{Name: "node-id", scope: perNode, Env: "CHRONIK_NODE_ID", Keys: []string{"node.id", "broker.id"}, Type: TypeInt, Default: "1 when standalone", Value: "N", Group: groupNode,
		Doc: "id of this node, unique in its cluster and permanent; ordinal or ordinal+N takes it from the number that ends the host name"},
	{Name: "data-dir", scope: perNode, Env: "CHRONIK_DATA_DIR", Keys: []string{"log.dirs", "log.dir"}, Type: TypeString, Default: "./data, in a raft-cluster ./data/node-N", Value: "DIR", Group: groupNode,
		Doc: "directory for all data of this node"},
	{Name: "file-metadata", scope: perNode, Env: "CHRONIK_FILE_METADATA", Type: TypeBoolean, Group: groupNode,
		Doc: "also write the metadata snapshot as readable JSON at every change; slow, for inspection only"},
	{Name: "rack", scope: perNode, Env: "CHRONIK_RACK", Keys: []string{"broker.rack"}, Type: TypeString, Value: "NAME", Group: groupNode,
		Doc: "rack of this node; replicas are spread over racks, and consumers can read from the nearest replica"},
	{Name: "config", scope: perNode, Env: "CHRONIK_CONFIG", Type: TypeString, Value: "FILE", Group: groupNode,
		Doc: "properties file, such as Kafka's server.properties; keys are Kafka broker configs or option names"},
	{Name: "cluster-secret", scope: verified, Env: "CHRONIK_CLUSTER_SECRET", Type: TypePassword, Value: "TEXT", Group: groupSecurity,
		Doc: "shared secret with which nodes authenticate each other; prefer the environment variable"},
	{Name: "initial-users-file", scope: atBootstrap, Env: "CHRONIK_INITIAL_USERS_FILE", Type: TypeString, Value: "FILE",
		Group: groupSecurity, Doc: "file of NAME=PASSWORD lines: the users that a new cluster starts with"},
	{Name: "previous-cluster-secret", scope: perNode, Env: "CHRONIK_PREVIOUS_CLUSTER_SECRET", Type: TypePassword, Value: "TEXT",
		Group: groupSecurity, Doc: "also link with nodes that have this secret, while the secret is rotated"},
	{Name: "cluster-secret-optional", scope: perNode, Env: "CHRONIK_CLUSTER_SECRET_OPTIONAL", Type: TypeBoolean,
		Group: groupSecurity, Doc: "also link with nodes that have no secret, while one is added to a running cluster"},
	{Name: "metrics-tls", scope: perNode, Env: "CHRONIK_METRICS_TLS", Type: TypeBoolean, Group: groupSecurity,
		Doc: "serve the metrics port with TLS, using the ssl.* settings, listener.name.metrics.ssl.*, or else the cluster's CA"},
	{Name: "metrics-auth", scope: perNode, Env: "CHRONIK_METRICS_AUTH", Type: TypeBoolean, Group: groupSecurity,
		Doc: "require an authenticated user for /metrics, too"},
	{Name: "link-token-files", scope: perNode, Env: "CHRONIK_LINK_TOKEN_FILES", Type: TypeString, Value: "FILES",
		Group: groupSecurity, Doc: "files from which cluster links may reread their OAuth tokens, separated by commas"},
	{Name: "metrics-port", scope: perNode, Env: "CHRONIK_METRICS_PORT", Type: TypeInt, Default: "9093 for a standalone node on port 9092, otherwise the Kafka port + 4000", Value: "PORT", Group: groupObserve,
		Doc: "HTTP port for /metrics, /healthz, /readyz and the web console, which can change the cluster (see --console); 0 disables it"},
	{Name: "schema-registry-port", scope: perNode, Env: "CHRONIK_SCHEMA_REGISTRY_PORT", Type: TypeInt, Value: "PORT", Group: groupObserve,
		Doc: "also serve the schema registry, which is at /registry of the metrics port, at the root of this port (usually 8081)"},
	{Name: "rest-proxy", scope: perNode, Env: "CHRONIK_REST_PROXY", Type: TypeBoolean, Group: groupObserve,
		Doc: "accept records over HTTP like Confluent's REST proxy, at /rest of the metrics port"},
	{Name: "rest-proxy-port", scope: perNode, Env: "CHRONIK_REST_PROXY_PORT", Type: TypeInt, Value: "PORT", Group: groupObserve,
		Doc: "serve the REST proxy at the root of this port (usually 8082), with or without --rest-proxy"},
	{Name: "rest-proxy-confluent", scope: perNode, Env: "CHRONIK_REST_PROXY_CONFLUENT", Type: TypeBoolean, Group: groupObserve,
		Doc: "follow Confluent's proxy in Avro's decimals and unknown fields, and enforce the subjects and conditions of schemas"},
	{Name: "log-level", scope: perNode, Env: "CHRONIK_LOG_LEVEL", Type: TypeString, Default: "info", Value: "LEVEL", Group: groupObserve,
		Doc: "debug, info, warn or error"},
	{Name: "log-format", scope: perNode, Env: "CHRONIK_LOG_FORMAT", Type: TypeString, Default: "text", Value: "FORMAT", Group: groupObserve,
		Doc: "text or json"},
	{Name: "enable-fault-injection", scope: perNode, Env: "CHRONIK_ENABLE_FAULT_INJECTION", Type: TypeBoolean, Group: groupObserve,
		Doc: "let anyone who can reach the metrics port inject failures (chronik-server fault); not for production"},
	{Name: "console", scope: perNode, Env: "CHRONIK_CONSOLE", Type: TypeString, Default: string(ConsoleOn), Value: "MODE",
		Group: groupObserve, Doc: "web console and JSON API on the metrics port: on, read-only or off"},
	{Name: "console-hosts", scope: perNode, Env: "CHRONIK_CONSOLE_HOSTS", Type: TypeString, Value: "NAMES",
		Group: groupObserve, Doc: "more host names that the console answers to, separated by commas"},
	{Name: "console-url", scope: perNode, Env: "CHRONIK_CONSOLE_URL", Type: TypeString, Value: "URL",
		Group: groupObserve, Doc: "address at which browsers open the console, for a proxy and for OIDC"},
	{Name: "console-oidc-client-id", scope: perNode, Env: "CHRONIK_CONSOLE_OIDC_CLIENT_ID", Type: TypeString, Value: "ID",
		Group: groupObserve, Doc: "log in to the console at the provider of the OAUTHBEARER listener, as this client"},
	{Name: "console-oidc-secret", scope: perNode, Env: "CHRONIK_CONSOLE_OIDC_SECRET", Type: TypePassword, Value: "TEXT",
		Group: groupObserve, Doc: "secret of that client, unless it is public; prefer the environment variable"},
	{Name: "console-oidc-scopes", scope: perNode, Env: "CHRONIK_CONSOLE_OIDC_SCOPES", Type: TypeString, Value: "NAMES",
		Group: groupObserve, Doc: "scopes to request besides openid, separated by commas"},
	{Name: "console-oidc-audience", scope: perNode, Env: "CHRONIK_CONSOLE_OIDC_AUDIENCE", Type: TypeString, Value: "NAME",
		Group: groupObserve, Doc: "audience to request, for providers such as Auth0 that issue a JWT only with one"},
	{Name: "console-registry", scope: perNode, Env: "CHRONIK_CONSOLE_REGISTRY", Type: TypePassword, Value: "URL",
		Group: groupObserve, Doc: "schema registry that the console uses instead of the cluster's"},
	{Name: "console-registry-config", scope: perNode, Env: "CHRONIK_CONSOLE_REGISTRY_CONFIG", Type: TypeString, Value: "FILE",
		Group: groupObserve, Doc: "client properties for that registry, such as basic.auth.user.info"},
	{Name: "cluster-name", scope: perNode, Env: "CHRONIK_CLUSTER_NAME", Type: TypeString, Value: "NAME",
		Group: groupObserve, Doc: "name that the console shows instead of the cluster's id"},
	{Name: "raft-addr", scope: perNode, Env: "CHRONIK_RAFT_ADDR", Type: TypeString, Default: "0.0.0.0 with this node's port in --peers, or 5001", Value: "ADDR:PORT", Group: groupRaft, Raft: true,
		Doc: "address to listen on for connections from other nodes"},
	{Name: "peers", scope: perNode, Env: "CHRONIK_RAFT_PEERS", Type: TypeString, Value: "N@HOST:PORT,…", Group: groupRaft, Raft: true,
		Doc: "the founding nodes, each with its id and Raft address; may include this node"},
	{Name: "join", scope: perNode, Env: "CHRONIK_RAFT_JOIN", Type: TypeString, Value: "HOST:PORT", Group: groupRaft, Raft: true,
		Doc: "join the cluster of the node at this Raft address; with --peers, applies only to a node that is not listed there"},
	{Name: "bootstrap", scope: perNode, Env: "CHRONIK_RAFT_BOOTSTRAP", Type: TypeBoolean, Group: groupRaft, Raft: true,
		Doc: "create the cluster once all peers have confirmed that their data directories are empty; set it on one node or on all"},
	{Name: "lost-directory", scope: perNode, Env: "CHRONIK_RAFT_LOST_DIRECTORY", Type: TypeString, Value: "ID", Group: groupRaft, Raft: true,
		Doc: "confirm that this node's former data directory with this id is permanently lost, so that it rejoins even if partitions lose their quorum"},
	{Name: "restore-brokers", scope: atBootstrap, Env: "CHRONIK_RESTORE_BROKERS", Type: TypeInt, Value: "N", Group: groupRaft, Raft: true,
		Doc: "restore once this many brokers run; with dedicated controllers, the default is as many as the point has"},
	{Name: "object-store", scope: verified, Env: "CHRONIK_OBJECT_STORE", Type: TypeString, Value: "URL",
		Group: groupObjectStore,
		Doc:   "s3://BUCKET/PREFIX, az://CONTAINER/PREFIX or file:///DIR for tiered storage and backups; the same on all nodes"},
	{Name: "object-store-instance-role", scope: perNode, Env: "CHRONIK_OBJECT_STORE_INSTANCE_ROLE", Type: TypeBoolean,
		Group: groupObjectStore,
		Doc:   "without other credentials, ask the cloud's metadata service for those of the machine's role or managed identity"},
	{Name: "restore-from", scope: atBootstrap, Env: "CHRONIK_RESTORE_FROM", Type: TypeString, Value: "URL",
		Group: groupObjectStore,
		Doc:   "form the cluster from a restore point under this prefix; ignored once the node has data"},
	{Name: "restore-at", scope: atBootstrap, Env: "CHRONIK_RESTORE_AT", Type: TypeString, Value: "TIME",
		Group: groupObjectStore,
		Doc:   "use the last restore point at or before this time (2026-05-17T14:30:00Z), or the one with this id"},
	{Name: "restore-unsecured", scope: atBootstrap, Env: "CHRONIK_RESTORE_UNSECURED", Type: TypeBoolean, Group: groupObjectStore,
		Doc: "restore although credentials, their key or security settings are missing; the cluster may be open"},
	{Name: "restore-partial", scope: atBootstrap, Env: "CHRONIK_RESTORE_PARTIAL", Type: TypeBoolean, Group: groupObjectStore,
		Doc: "restore what is intact of a partial or corrupt point, and list what is missing"},
}

// FindOption returns the option with a name, or nil.
func FindOption(name string) *Option {
	for i := range Options {
		if Options[i].Name == name {
			return &Options[i]
		}
	}
	return nil
}

// OptionNames returns the names of all options.
func OptionNames() []string {
	out := make([]string, len(Options))
	for i := range Options {
		out[i] = Options[i].Name
	}
	return out
}

// NearestOption returns the option name most similar to word, or "" if none is similar.
func NearestOption(word string) string { return Nearest(word, OptionNames()) }

// Quote quotes a value for a shell, if necessary.
func Quote(v string) string {
	if v != "" && strings.Trim(v, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./:,@%+=") == "" {
		return v
	}
	return "'" + strings.ReplaceAll(v, "'", `'\''`) + "'"
}
