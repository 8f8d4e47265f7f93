package config

import (
	"cmp"
	"net/url"
	"regexp"
	"strings"
	"time"
)

// The configs of a topic's Iceberg table.
const (
	TableEnable    = "iceberg.enable"
	TableInterval  = "iceberg.commit.interval.ms"
	TableName      = "iceberg.table.name"
	TableRetention = "iceberg.retention.ms"
	TableSnapshots = "iceberg.snapshot.retention.ms"
)

// TableConfigs lists all topic configs of Iceberg tables.
var TableConfigs = []string{TableEnable, TableInterval, TableName, TableRetention, TableSnapshots,
	TableUpgrade, TableFormat, TableMessage, TableSubject}

// TopicTable holds the configs of a topic's Iceberg table.
type TopicTable struct {
	Enabled   bool
	Name      string        // "": derived from the topic's name
	Retention time.Duration // no limit unless it is positive
	Values    TableValues

	interval, snapshots time.Duration // 0 unless they are set
}

// CommitInterval returns the time between two commits of a table that has no backlog.
func (t TopicTable) CommitInterval() time.Duration { return cmp.Or(t.interval, time.Minute) }

// SnapshotRetention returns the age at which a snapshot expires, unless it is the current one.
func (t TopicTable) SnapshotRetention() time.Duration { return cmp.Or(t.snapshots, 6*time.Hour) }

// TableOf returns the table configs of a topic with these overrides. They have no broker defaults.
func TableOf(overrides map[string]string) TopicTable {
	var t Topic
	for _, name := range TableConfigs {
		if text, set := overrides[name]; set {
			if v, err := findTopic(name).accept(text); err == nil {
				findTopic(name).topic(&t, v)
			}
		}
	}
	return t.Table
}

// Standalone reports whether the node runs without raft-cluster.
func (b *Broker) Standalone() bool { return b.settings != nil && b.settings.Mode == Standalone }

var plainTableName, awsRegion = regexp.MustCompile(`^([a-z_][a-z0-9_]*)?$`), regexp.MustCompile(`^[a-z0-9-]+$`)

// tableName accepts the names that every engine and catalog can use.
func tableName(name string, v value) error {
	if len(v.text) <= 255 && plainTableName.MatchString(v.text) {
		return nil
	}
	return refuse(name, "Invalid value for configuration %s: use up to 255 of a-z, 0-9 and _, and no digit at the start", name)
}

func regionName(name string, v value) error {
	if awsRegion.MatchString(v.text) {
		return nil
	}
	return refuse(name, "Invalid value for configuration %s: use a name such as eu-west-1", name)
}

// DefaultCatalogScope is the OAuth 2 scope that Iceberg's specification names.
const DefaultCatalogScope = "catalog"

// TableCatalog describes an external Iceberg REST catalog, to which all tables are committed as well.
type TableCatalog struct {
	URI, Warehouse, Namespace string
	// Credential is exchanged for a token at TokenURI. Without one, Token is sent as it is.
	Credential, TokenURI, Scope, Token string
	// GlueRegion is set if the catalog is AWS Glue.
	GlueRegion string
}

// tableRows are the broker configs of Iceberg tables. They are static, so that no client can redirect the node's credential.
var tableRows = []row{
	{name: "iceberg.catalog.credential", scope: perNode, typ: TypePassword, none: true, own: true,
		broker: func(b *Broker, v value) { b.TableCatalog.Credential = v.text },
		doc:    "CLIENT_ID:SECRET, with which the node logs in at the outside catalog by OAuth 2."},
	{name: "iceberg.catalog.glue.region", scope: compared, typ: TypeString, none: true, check: regionName, own: true,
		broker: func(b *Broker, v value) { b.TableCatalog.GlueRegion = v.text },
		doc:    "Region of AWS Glue, if that is the outside catalog. Requests are then signed with the object store's credentials."},
	{name: "iceberg.catalog.namespace", scope: compared, typ: TypeString, def: "topics", own: true,
		broker: func(b *Broker, v value) { b.TableCatalog.Namespace = v.text },
		doc:    "Namespace of the tables in the outside catalog."},
	{name: "iceberg.catalog.oauth2.server.uri", scope: compared, typ: TypeString, none: true, check: serviceURL, own: true,
		broker: func(b *Broker, v value) { b.TableCatalog.TokenURI = v.text },
		doc:    "Token endpoint for iceberg.catalog.credential, if it is not the catalog's own."},
	{name: "iceberg.catalog.scope", scope: compared, typ: TypeString, def: DefaultCatalogScope, own: true,
		broker: func(b *Broker, v value) { b.TableCatalog.Scope = v.text },
		doc:    "OAuth 2 scope of that login. If the default is refused as invalid, Polaris's PRINCIPAL_ROLE:ALL is tried."},
	{name: "iceberg.catalog.token", scope: perNode, typ: TypePassword, none: true, own: true,
		broker: func(b *Broker, v value) { b.TableCatalog.Token = v.text },
		doc:    "Bearer token for the outside catalog, instead of a credential."},
	{name: "iceberg.catalog.uri", scope: compared, typ: TypeString, none: true, check: serviceURL, own: true,
		broker: func(b *Broker, v value) { b.TableCatalog.URI = strings.TrimRight(v.text, "/") },
		doc:    "URL of an outside Iceberg REST catalog, without /v1, to which each table is committed as well."},
	{name: "iceberg.catalog.warehouse", scope: compared, typ: TypeString, none: true, own: true,
		broker: func(b *Broker, v value) { b.TableCatalog.Warehouse = v.text },
		doc:    "Warehouse in the outside catalog, if it has several."},
	{name: "iceberg.schema.acls.strict", scope: compared, typ: TypeBoolean, def: "false", own: true,
		broker: func(b *Broker, v value) { b.StrictTableACLs = v.num != 0 },
		doc:    "Every Iceberg table, also one from release 0.4.0, uses only schemas that all readers of its topic may read."},
}

// serviceURL checks an HTTP(S) URL. Its error does not quote the value, which may contain a password by mistake.
func serviceURL(name string, v value) error {
	u, err := url.Parse(v.text)
	isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != ""
	if isHTTP && u.User == nil && !strings.ContainsAny(v.text, "?#") {
		return nil
	}
	return refuse(name, "Invalid value for configuration %s: use http(s)://HOST/PATH, without a user or a query", name)
}
