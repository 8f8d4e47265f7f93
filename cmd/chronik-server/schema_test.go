package main

import (
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/actors/inprocess"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
)

var schemaFiles = map[string]string{
	"order.avsc":  `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}`,
	"order2.avsc": `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"note","type":["null","string"],"default":null}]}`,
	"order3.avsc": `{"type":"record","name":"Order","fields":[{"name":"note","type":"string","default":""}]}`,
	"key.json":    `{"type":"object","required":["k"]}`,
	"money.proto": `syntax = "proto3"; message Money { uint64 cents = 1; }`,
	"other.proto": `syntax = "proto3"; message Money { string cents = 1; }`,
	"bill.proto":  `syntax = "proto3"; import "money.proto"; message First {} message Bill { Money total = 1; }`,
}

func writeFiles(t *testing.T, files map[string]string) {
	for name, text := range files {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func enterSchemaFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFiles(t, schemaFiles)
}

// registryNode runs commands against one node.
type registryNode struct {
	t         *testing.T
	addr, url string
}

func startRegistry(t *testing.T, setup ...string) registryNode {
	c, err := inprocess.Start(inprocess.Options{Dir: t.TempDir(), HTTP: true, Configs: map[string]string{"offsets.topic.num.partitions": "1"}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Stop)
	n := registryNode{t, c.Addrs()[0], c.RegistryURLs()[0]}
	for _, line := range setup {
		n.ok(line)
	}
	return n
}

// expect looks for texts in the output and the error, whatever the spacing.
func (n registryNode) expect(success bool, line string, wanted ...string) string {
	n.t.Helper()
	out, err := runLine(commands(), line, "-b", n.addr)
	all := strings.Join(strings.Fields(fmt.Sprintln(out, err)), " ")
	for _, want := range append(wanted, "") {
		if (err == nil) != success || !strings.Contains(all, want) {
			n.t.Errorf("%s: got %s; want success %v and %q", line, all, success, want)
			break
		}
	}
	return out
}

func (n registryNode) ok(line string, wanted ...string) string {
	n.t.Helper()
	return n.expect(true, line, wanted...)
}

func (n registryNode) fails(line string, wanted ...string) {
	n.t.Helper()
	n.expect(false, line, wanted...)
}

func (n registryNode) prints(line, want string) {
	n.t.Helper()
	if got := n.ok(line); got != want {
		n.t.Errorf("%s: got %q, want %q", line, got, want)
	}
}

// reading replaces standard input.
func (n registryNode) reading(text string) registryNode {
	name, old := filepath.Join(n.t.TempDir(), "input"), os.Stdin
	writeFiles(n.t, map[string]string{name: text})
	f, err := os.Open(name)
	if err != nil {
		n.t.Fatal(err)
	}
	os.Stdin = f
	n.t.Cleanup(func() { os.Stdin, _ = old, f.Close() })
	return n
}

// proxy serves the registry, except for requests to which status gives one other than 0.
func (n registryNode) proxy(start func(http.Handler) *httptest.Server, status func(*http.Request) int) *httptest.Server {
	target, _ := url.Parse(n.url)
	server := start(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if code := status(r); code != 0 {
			w.WriteHeader(code)
			return
		}
		httputil.NewSingleHostReverseProxy(target).ServeHTTP(w, r)
	}))
	n.t.Cleanup(server.Close)
	return server
}

func TestSchemaCommands(t *testing.T) {
	enterSchemaFiles(t)
	n := startRegistry(t, "schema register a/b order.avsc", "schema register a/b order2.avsc --metadata owner=me")
	n.reading(n.ok("schema get a/b -o json")).ok("schema register a/b -", "version 2")
	n.reading(n.ok("schema get --id 1")).prints("schema diff a/b 1 - --exit-code", "")
	n.fails("schema diff a/b --exit-code", "--- a/b@1 +++ a/b@2 @@", `+ "name": "note"`, `+// "owner": "me"`)
	n.fails("schema check a/b order3.avsc", "not compatible", "note")
	n.ok("schema check a/b order3.avsc --version 1")
	n.ok("schema check typo order3.avsc", "no versions")
	n.ok("schema config a/b --compatibility none --mode readonly", "NONE policy", "READONLY")
	n.fails("schema register a/b order3.avsc", "READONLY")
	n.ok("schema config a/b --reset --reset-mode", "BACKWARD (inherited)", "READWRITE (inherited)")
	for _, version := range []string{"0", ""} {
		n.fails("schema delete a/b --yes --version="+version, "invalid version")
	}
	n.fails("schema delete a/b --yes --permanent", "soft-deleted first")
	n.ok("schema delete a/b --yes --version latest")
	n.ok("schema list a/b --deleted", "a/b 1 1 AVRO a/b 2 (deleted) 2")
	n.ok("schema delete a/b --yes --version 2 --permanent")
	n.fails("schema get --id 2", "not found")
	n.ok("schema list --deleted", "a/b 1 1 AVRO")
}

func TestRecordsWithSchemas(t *testing.T) {
	suite.Require(t, suite.Integration)
	enterSchemaFiles(t)
	n := startRegistry(t, "topic create t", "topic create copy", "schema register t-value order2.avsc", "schema register t-key key.json",
		"schema register :.c:money money.proto", "schema register :.c:bill bill.proto --reference money.proto=money")
	n.reading("\ufeff{\"k\":1}:{\"id\":9007199254740993,\"note\":\"a\"}\r\n\r\n").ok("topic produce t --schema --key-schema t-key@1 -K:")
	n.reading(`{"value":{"id":1}}` + "\n" + `{"value":null}`).ok("topic produce t --schema --json")
	n.reading(`{"id":"x"}`).fails("topic produce t --schema", "line 1", `"id"`, "0 records")
	n.reading("{\"id\":7}\n\x00\x00\x00\x00\x63x\n").ok("topic produce t")

	n.prints("topic consume t -o 1 -n 1", "\x00\x00\x00\x00\x01\x02\x00\n")
	n.prints("topic consume t -e -o 1 --decode", "{\"id\":1,\"note\":null}\n\n{\"id\":7}\n\x00\x00\x00\x00\x63x\n")
	n.prints("topic consume t -e --where value.id>1 --columns key.k,id=value.id", "key.k\tid\n1\t9007199254740993\nnull\t7\n")
	n.prints("topic consume t -e --where value.id<9 -n 1 -f %o=%{value.id};", "1=1;")
	n.prints(`topic consume t -e --key {"k":1} -f %o;`, "0;")
	n.prints(`topic consume t -e --key {"k":1} --raw -f %o;`, "")
	n.prints("topic consume t -e -o 4 --columns value,value.id -J", `{"value":"\u0000\u0000\u0000\u0000cx"}`+"\n")
	n.fails("schema check order3.avsc --against-topic t", "3 of 4 values", `1 0 1 written with schema 1: field "note"`,
		"1 0 3 written without", "1 0 4 schema 99")
	n.ok("schema check t-key key.json --against-topic t", "0 of 1 key")

	lines := n.ok("topic consume t -e --decode -J", `"data":{"id":9007199254740993`, `"error":"schema 99`)
	n.reading(lines).ok("topic produce copy --json")
	n.prints("topic consume copy -e --decode -J", strings.ReplaceAll(lines, `"topic":"t"`, `"topic":"copy"`))

	const bill = `{"total":{"cents":18446744073709551615}}` + "\n"
	n.reading(bill).ok("topic produce t --value-schema :.c:bill --value-message Bill --schema-context c")
	n.prints("topic consume t -e -o -1 --decode --schema-context c", bill)
	var s schemaapi.Schema
	if err := json.Unmarshal([]byte(n.ok("schema get :.c:bill -J")), &s); err != nil {
		t.Fatal(err)
	}
	header := base64.StdEncoding.EncodeToString(schema.AppendHeader(nil, schema.Protobuf, s.Definition.GUID(), []int{1}))
	n.reading(`{"value":"\n\u0002\b\u0005","headers":{"__value_schema_id":{"base64":"` + header + `"}}}`).ok("topic produce t --json")
	n.prints("topic consume t -e -o -1 --decode", `{"total":{"cents":5}}`+"\n")
}

func TestOutsideRegistry(t *testing.T) {
	suite.Require(t, suite.Integration)
	enterSchemaFiles(t)
	t.Setenv("CHRONIK_CLIENT_PROFILE_DIR", t.TempDir())
	n := startRegistry(t, "topic create t")
	server := startRegistry(t).proxy(httptest.NewTLSServer, func(r *http.Request) int {
		if user, password, _ := r.BasicAuth(); user != "me" || password != "se:cret" {
			return http.StatusUnauthorized
		}
		return 0
	})
	writeFiles(t, map[string]string{"login": "schema.registry.basic.auth.user.info=me:se:cret\r\n",
		"ca": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))})
	n.fails("profile create p --registry "+strings.Replace(server.URL, "//", "//a:b@", 1), "no password")
	n.ok("profile create p --registry-ca ca --registry-config login --registry " + server.URL)
	n.ok("schema register t-value order.avsc --profile p")
	n.prints("schema list -J", "[]\n")
	writeFiles(t, map[string]string{"own": "schema.registry.url=" + n.url})
	n.prints("schema list -J --profile p --registry-config own", "[]\n")
	n.fails("schema list --profile p --registry-ca ca --registry "+server.URL+"/other", "cannot log in")
	n.reading(`{"id":1}`).ok("topic produce t --schema --profile p")
	n.prints("topic consume t -e --profile p", "\x00\x00\x00\x00\x01\x02\n")

	// A group must not pass a record whose schema could not be fetched.
	const read = "topic consume t -e -g g --where value.id==1 --registry-ca ca --registry "
	n.fails(read+server.URL, "offset 0", "cannot log in")
	broken := n.proxy(httptest.NewServer, func(*http.Request) int { return http.StatusBadGateway })
	n.prints(read+broken.URL+","+server.URL+" --registry-config login", "{\"id\":1}\n")
}

func TestRecordsUseTheTopicsContext(t *testing.T) {
	enterSchemaFiles(t)
	writeFiles(t, map[string]string{"stock.avsc": strings.Replace(schemaFiles["order.avsc"], "id", "stock", 1)})
	n := startRegistry(t, "topic create t -c confluent.schema.validation.context.name=.c", "topic create u",
		"schema register item order.avsc", "schema register :.c:item stock.avsc", "schema register :.c:u-value stock.avsc")
	const stock, order = `{"stock":1}` + "\n", `{"id":1}` + "\n"
	n.reading(stock).ok("topic produce t --value-schema item")
	n.reading(stock).ok("topic produce u --schema --schema-context c")
	for _, topic := range []string{"t", "u"} {
		n.reading(order).fails("topic produce "+topic+" --value-schema :.:item", `not in the context ".c"`)
		n.prints("topic consume -e --decode "+topic, stock)
		n.prints("topic consume -e --decode --schema-context . "+topic, order)
		n.ok("schema check stock.avsc --against-topic "+topic, "0 of 1")
		n.fails("schema check stock.avsc --schema-context . --against-topic "+topic, "1 of 1")
	}
}

func TestConsumeByKeyAndTimestamp(t *testing.T) {
	suite.Require(t, suite.Integration)
	enterSchemaFiles(t)
	if err := os.WriteFile("text.avsc", []byte(`"string"`), 0o600); err != nil {
		t.Fatal(err)
	}
	n := startRegistry(t, "topic create t --partitions 2", "schema register t-key text.avsc")
	n.reading(`{"key":"a","value":"1","partition":0}
		{"key":"ab","value":"a"}
		{"key":"a","value":"2","partition":1}
		{"key":"","value":"empty"}
		{"value":"none"}`).ok("topic produce t --json")
	n.reading(`"a":3`).ok("topic produce t --key-schema t-key -K: --partition 1")
	n.prints("topic consume t -e --key a --where partition==0", "1\n")
	n.prints("topic consume t -e --key a --partition 1", "2\n3\n")
	n.prints("topic consume t -e --key=", "empty\n")

	at := time.Now().UnixMilli()
	n.ok("topic create times")
	for i := range int64(3) {
		n.reading(fmt.Sprintf(`{"value":"%d","timestamp":%d}`, i, at+i)).ok("topic produce times --json")
	}
	n.prints(fmt.Sprintf("topic consume times --since %d --until %d", at+1, at+2), "1\n")
}
