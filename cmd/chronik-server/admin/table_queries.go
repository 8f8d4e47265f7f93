package admin

import (
	"fmt"
	"strings"

	"chronik/actors/api/admincall"
)

// TableQueries is what to paste into query engines to read a table. It has placeholders for secrets.
type TableQueries struct {
	// Notes say what else the engines need, or why there are no queries.
	Notes   []string     `json:"notes"`
	Queries []TableQuery `json:"queries"`
}

// TableQuery is the text for one engine.
type TableQuery struct {
	Engine string `json:"engine"`
	Text   string `json:"text"`
}

// Queries returns the queries for the first table that the catalog has or is about to have.
func (l *TableList) Queries() TableQueries {
	out, c, topic := TableQueries{Notes: []string{}, Queries: []TableQuery{}}, engineSetup{l.Catalog}, ""
	for _, t := range l.Tables {
		if followsTopic(t.Table) && t.Metadata != "" {
			topic = t.Topic
			break
		}
		if topic == "" && t.State.Enabled() {
			topic = t.Topic
		}
	}
	if topic == "" {
		return out
	}
	note := func(applies bool, text string) {
		if applies {
			out.Notes = append(out.Notes, text)
		}
	}
	if c.URL == "" {
		note(true, "This node serves no catalog, since it has no HTTP port; start it with --metrics-port.")
		return out
	}
	note(c.Login, "Replace USER and PASSWORD with those of a user who may read the topic.")
	note(strings.HasPrefix(c.URL, "https:"), "Engines must trust the certificate of the node's HTTP port.")
	note(c.s3(), "Engines need their own AWS credentials, which should allow only reading "+c.Store+"*.")
	note(strings.HasPrefix(c.Store, "file:"), "Engines read the files at "+strings.TrimPrefix(c.Store, "file://")+".")
	out.Queries = []TableQuery{{"DuckDB", c.duckDB(topic)}, {"pyiceberg", c.pyiceberg(topic)}, {"Spark 4.1", c.spark(topic)}}
	return out
}

type engineSetup struct{ admincall.Catalog }

func (c engineSetup) s3() bool { return strings.HasPrefix(c.Store, "s3:") }

func (c engineSetup) duckDB(topic string) string {
	text, options := "", ", AUTHORIZATION_TYPE 'none'"
	if c.Login {
		options = ", CLIENT_ID 'USER', CLIENT_SECRET 'PASSWORD'"
	}
	if c.s3() {
		text = "CREATE SECRET (TYPE s3, PROVIDER credential_chain"
		if c.S3Region != "" {
			text += fmt.Sprintf(", REGION '%s'", c.S3Region)
		}
		if scheme, host, ok := strings.Cut(c.S3Endpoint, "://"); ok {
			text += fmt.Sprintf(", ENDPOINT '%s', USE_SSL %t", host, scheme == "https")
		}
		if c.S3PathStyle {
			text += ", URL_STYLE 'path'"
		}
		text += ");\n"
		options += ", ACCESS_DELEGATION_MODE 'none'"
	}
	return text + fmt.Sprintf("ATTACH '' AS chronik (TYPE iceberg, ENDPOINT '%s'%s);\nSELECT * FROM chronik.%s.%q LIMIT 10;",
		c.URL, options, admincall.CatalogNamespace, topic)
}

// properties returns the settings that pyiceberg and Spark name alike.
func (c engineSetup) properties() [][2]string {
	all := [][2]string{{"type", "rest"}, {"uri", c.URL}}
	if c.Login {
		all = append(all, [2]string{"credential", "USER:PASSWORD"}, [2]string{"oauth2-server-uri", c.URL + "/v1/oauth/tokens"})
	}
	if c.S3Endpoint != "" {
		all = append(all, [2]string{"s3.endpoint", c.S3Endpoint})
	}
	if c.S3Region != "" {
		all = append(all, [2]string{"client.region", c.S3Region})
	}
	return all
}

func (c engineSetup) pyiceberg(topic string) string {
	properties := c.properties()
	if c.S3Endpoint != "" && !c.S3PathStyle {
		properties = append(properties, [2]string{"s3.force-virtual-addressing", "true"})
	}
	var pairs []string
	for _, p := range properties {
		pairs = append(pairs, fmt.Sprintf("%q: %q", p[0], p[1]))
	}
	return fmt.Sprintf("from pyiceberg.catalog import load_catalog\ncatalog = load_catalog(\"chronik\", **{%s})\n"+
		"print(catalog.load_table((%q, %q)).scan(limit=10).to_arrow())",
		strings.Join(pairs, ", "), admincall.CatalogNamespace, topic)
}

func (c engineSetup) spark(topic string) string {
	const catalog, version = "  --conf spark.sql.catalog.chronik", "1.12.0"
	packages, properties := "org.apache.iceberg:iceberg-spark-runtime-4.1_2.13:"+version, c.properties()
	if c.s3() {
		packages += ",org.apache.iceberg:iceberg-aws-bundle:" + version
	}
	if c.S3PathStyle {
		properties = append(properties, [2]string{"s3.path-style-access", "true"})
	}
	lines := []string{"spark-sql --packages " + packages, catalog + "=org.apache.iceberg.spark.SparkCatalog"}
	for _, p := range properties {
		lines = append(lines, catalog+"."+p[0]+"="+p[1])
	}
	lines = append(lines, fmt.Sprintf("  -e 'SELECT * FROM chronik.%s.`%s` LIMIT 10'", admincall.CatalogNamespace, topic))
	return strings.Join(lines, " \\\n")
}
