//go:build e2e

package clients

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

const (
	restJSON   = "application/vnd.kafka.json.v2+json"
	restBinary = "application/vnd.kafka.binary.v2+json"
	restAvro   = "application/vnd.kafka.avro.v2+json"
	restV3     = "application/json"
	restOne    = `{"records":[{"value":1}]}`
)

// restCaller is a user of a REST proxy.
type restCaller struct {
	*testing.T
	url    string
	client *http.Client
	header map[string]string
}

func restAt(t *testing.T, n *e2e.Node) restCaller {
	return restCaller{T: t, url: "http://" + n.MetricsAddr() + "/rest", client: http.DefaultClient}
}

func (c restCaller) with(name, value string) restCaller {
	c.header = map[string]string{name: value}
	return c
}

// send makes a GET request if body is nil.
func (c restCaller) send(path, kind string, body io.Reader) (*http.Response, error) {
	method := http.MethodPost
	if body == nil {
		method = http.MethodGet
	}
	req, err := http.NewRequestWithContext(c.Context(), method, c.url+path, body)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", kind)
	for name, value := range c.header {
		req.Header.Set(name, value)
	}
	return c.client.Do(req)
}

// try returns the status, a space and the body, or the error.
func (c restCaller) try(path, kind string, body io.Reader) string {
	resp, err := c.send(path, kind, body)
	if err != nil {
		return err.Error()
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(resp.StatusCode, " ", string(text))
}

// inOrder checks that a text has some parts in this order.
func (c restCaller) inOrder(text string, parts ...string) {
	c.Helper()
	rest := text
	for _, part := range parts {
		var found bool
		_, rest, found = strings.Cut(rest, part)
		if !found {
			c.Errorf("no %s in %.2000s", part, text)
			return
		}
	}
}

func (c restCaller) post(path, kind, body string, want ...string) {
	c.Helper()
	c.inOrder(c.try(path, kind, strings.NewReader(body)), want...)
}

func (c restCaller) get(path string, want ...string) {
	c.Helper()
	c.inOrder(c.try(path, "", nil), want...)
}

// stream opens a chunked request with a first record.
func (c restCaller) stream(topic, first string) (send func(string), report func() string) {
	c.Helper()
	body, w := io.Pipe()
	resp, err := c.send("/v3/clusters/x/topics/"+topic+"/records", restV3, io.MultiReader(strings.NewReader(first), body))
	if err != nil {
		c.Fatal(err)
	}
	c.Cleanup(func() { _, _ = w.Close(), resp.Body.Close() })
	lines := bufio.NewScanner(resp.Body)
	return func(text string) { _, _ = io.WriteString(w, text) }, func() string {
		lines.Scan()
		return lines.Text()
	}
}

// restRecords reads records until enough says so.
func restRecords(t *testing.T, addrs []string, topic string, enough func([]*kgo.Record) bool) (all []*kgo.Record) {
	t.Helper()
	cl := e2e.Client(t, addrs, kgo.ConsumeTopics(topic))
	defer cl.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for !enough(all) {
		if ctx.Err() != nil {
			t.Fatalf("%s has only %d records", topic, len(all))
		}
		all = append(all, cl.PollFetches(ctx).Records()...)
	}
	return all
}

func wantRESTRecords(t *testing.T, n *e2e.Node, topic string, want ...string) {
	t.Helper()
	show := func(b []byte) string {
		if b == nil {
			return "<null>"
		}
		return string(b)
	}
	for i, r := range restRecords(t, []string{n.Addr}, topic, func(all []*kgo.Record) bool { return len(all) >= len(want) }) {
		got := show(r.Key) + "=" + show(r.Value)
		for _, h := range r.Headers {
			got += " " + h.Key + ":" + show(h.Value)
		}
		if i >= len(want) || got != want[i] {
			t.Errorf("%s, offset %d: %q", topic, i, got)
		}
	}
}

func TestRESTProxy(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	port := fmt.Sprint(e2e.FreePorts(t, 1)[0])
	n := e2e.StartStandalone(t, "--rest-proxy", "--rest-proxy-port", port,
		"--config", e2e.ConfigFile(t, "node.memory.bytes=1073741824", "num.partitions=1"))
	cli := e2e.CommandLine{T: t, Addrs: []string{n.Addr}}
	v3 := func(topic string) string { return "/v3/clusters/any/topics/" + topic + "/records" }

	t.Run("v2", func(t *testing.T) {
		c := restAt(t, n)
		c.post("/topics/v2", restJSON, "\ufeff"+`{"records":[{"key":"k","value":{"n": 12345678901234567890.10}},{"key":1,"value":null}]}`,
			`200 {"offsets":[{"partition":0,"offset":0,"error_code":null,"error":null},`, `}],"key_schema_id":null,"value_schema_id":null}`)
		c.post("/topics/v2/partitions/0/", restBinary+"; charset=utf-8", `{"records":[{"key":"","value":"YQ=="}]}`, "200 ", `"offset":2`)
		c.post("/topics/v2/partitions/1", restJSON, restOne, "404 ", "40402")
		c.post("/topics/v2", restBinary, `{"records":[{"value":"YQ=="},{"value":"?"}]}`, "422 ", "record 1")
		c.post("/topics/v2", restJSON, `{"records":[{"vaule":1}]}`, "422 ", "vaule: unknown field")
		c.post("/topics/v2", restJSON, `{"records":[]}`, "422 ")
		var zipped bytes.Buffer
		z := gzip.NewWriter(&zipped)
		_, _ = io.WriteString(z, restOne+strings.Repeat(" ", 100_000))
		_ = z.Close()
		c.with("Content-Encoding", "gzip").post("/topics/v2", restJSON, zipped.String(), "200 ")
		wantRESTRecords(t, n, "v2", `"k"={"n":12345678901234567890.10}`, "1=<null>", "=a", "<null>=1")
	})
	t.Run("v3", func(t *testing.T) {
		c := restCaller{T: t, url: "http://localhost:" + port, client: http.DefaultClient}
		c.post(v3("v3"), restV3, `{"key":{"type":"STRING","data":"k"},"value":{"type":"JSON","data":[1, 2]},
			"headers":[{"name":"h","value":"YQ=="},{"name":"h"}],"timestamp":"2021-02-05T19:14:42Z"}`, `200 {"error_code":200,`,
			`"partition_id":0,"offset":0,"timestamp":"2021-02-05T19:14:42.000Z","key":{"type":"STRING","size":1},"value":{"type":"JSON","size":5}}`)
		c.post("/kafka"+v3("v3"), restV3, `{"value":{"type":"BINARY","data":1}} {}`, `200 {"error_code":400`, "refused", `"offset":1`)
		c.post(v3("v3")+":batch", restV3, `{"entries":[{"id":"a","partition_id":9},{"id":"b","value":{"type":"STRING","data":""}}]}`,
			`207 {"successes":[{"id":"b",`, `"failures":[{"id":"a","error_code":40402`)
		c.post(v3("v3")+":batch", restV3, `{"entries":[{"id":"a"},{"id":"a"}]}`, "422 ")
		c.inOrder(c.try(v3("v3"), restV3, io.MultiReader(strings.NewReader(`{"partition_id":9}`))), "404 ", "40402")
		send, report := c.stream("v3", `{"value":{"type":"JSON","data":1}}{"value":`)
		c.inOrder(report(), `"offset":3`)
		send(`{"type":"JSON","data":2}} {"other":1} ]`)
		c.inOrder(report()+report()+report(), `"offset":4`, "other: unknown field", `"error_code":400`)
		c.inOrder("<"+report()+">", "<>")
		wantRESTRecords(t, n, "v3", "k=[1,2] h:a h:<null>", "<null>=<null>", "<null>=", "<null>=1", "<null>=2")
		long := strings.Repeat(`{"value":{"type":"STRING","data":"`+strings.Repeat("x", 3000)+`"}}`, 3000) // more than a body may have
		c.inOrder(c.try(v3("long"), restV3, io.MultiReader(strings.NewReader(long))), "200 ", `"offset":0,`, `"offset":2999,`)
	})
	t.Run("schemas", func(t *testing.T) {
		c := restAt(t, n)
		const avro = `"{\"type\":\"record\",\"name\":\"A\",\"fields\":[{\"name\":\"n\",\"type\":[\"null\",\"int\"]}]}"`
		c.post("/topics/s", restAvro, `{"value_schema":`+avro+`,"records":[{"value":{"n":{"int":1}}}]}`, "200 ", `"value_schema_id":1}`)
		c.post("/topics/s", restAvro, `{"value_schema_id":1,"records":[{"value":{"n":null}}]}`, "200 ")
		c.post("/topics/s", restAvro, `{"value_schema_id":1,"records":[{"value":{"n":"x"}}]}`, "422 ", "42203")
		c.post("/topics/s", restAvro, `{"value_schema_id":1,"records":[{"key":1}]}`, "422 ", "42201")
		c.post("/topics/s", restAvro, `{"value_schema":"{","records":[{"value":1}]}`, "422 ", "42205")
		c.post("/topics/s", restAvro, `{"value_schema_id":99,"records":[{"value":1}]}`, "408 ", "40801")
		c.post(v3("s"), restV3, `{"value":{"data":{"n":null}}}`, `"type":"AVRO","subject":"s-value","schema_id":1,"schema_version":1,"size":6`)
		c.post(v3("s"), restV3, `{"key":{"type":"JSONSCHEMA","schema":"{\"type\":\"integer\"}","data":7},"value":{"type":"PROTOBUF",
			"subject_name_strategy":"TOPIC_RECORD_NAME","schema":"syntax=\"proto3\"; message P {int32 n = 1;}","data":{"n":5}}}`, `"s-key"`, `"s-P"`)
		c.post(v3("s"), restV3, `{"value":{"subject":"s-P","schema_version":2,"data":{}}}`, "422 ", "42207")
		wantRESTRecords(t, n, "s", "<null>=\x00\x00\x00\x00\x01\x02\x02", "<null>=\x00\x00\x00\x00\x01\x00", "<null>=\x00\x00\x00\x00\x01\x00",
			"\x00\x00\x00\x00\x027=\x00\x00\x00\x00\x03\x00\x08\x05")
	})
	t.Run("decimals", func(t *testing.T) {
		const decimal = `"{\"type\":\"bytes\",\"logicalType\":\"decimal\",\"precision\":9,\"scale\":2}"`
		restAt(t, n).post("/topics/d", restAvro, `{"value_schema":`+decimal+`,"records":[{"value":"12.34"}]}`, "422 ", "expected a number")
		restAt(t, n).post("/topics/d", restAvro, `{"value_schema":`+decimal+`,"records":[{"value":12.34},{"value":12.34}]}`, "200 ")
		for _, r := range restRecords(t, cli.Addrs, "d", func(all []*kgo.Record) bool { return len(all) == 2 }) {
			if string(r.Value[5:]) != "\x04\xd2" {
				t.Errorf("offset %d: %q", r.Offset, r.Value)
			}
		}
	})
	t.Run("bad records", func(t *testing.T) {
		e2e.CreateTopic(t, cli.Addrs, "c", 1, 1, map[string]*string{"cleanup.policy": new("compact"), "max.message.bytes": new("1000")})
		restAt(t, n).post("/topics/c", restJSON, `{"records":[{"key":1},{"value":2},{"key":"`+strings.Repeat("x", 1000)+`"},{"key":4}]}`,
			"200 ", `"offset":0`, `50002,"error":"INVALID_RECORD`, "refused", "MESSAGE_TOO_LARGE", `"offset":1`)
		wantRESTRecords(t, n, "c", "1=<null>", "4=<null>")
	})
	t.Run("invalid Unicode", func(t *testing.T) {
		c := restAt(t, n)
		c.post("/topics/u", restJSON, `{"records":[{"value":1},{"key":"\ud83d","value":"`+"\xff"+`"}]}`, "200 ", `"offset":1`)
		text := func(s string) string { return `{"value":{"type":"STRING","data":"` + s + `"}}` }
		body := "\ufeff" + text(`\ud83d`) + text("\xff") + text("a")
		c.inOrder(c.try(v3("u"), restV3, io.MultiReader(strings.NewReader(body))), "200 ", "refused", "refused", `"offset":2`)
		wantRESTRecords(t, n, "u", "<null>=1", `"\ud83d"="`+"\xff"+`"`, "<null>=a")
	})
	t.Run("validation", func(t *testing.T) {
		c := restAt(t, n)
		e2e.CreateTopic(t, cli.Addrs, "valid", 1, 1, map[string]*string{"confluent.value.schema.validation": new("true")})
		invalid := strings.Repeat(`{"value":{"type":"JSON","data":1}}`, 4000)
		got := c.try(v3("valid"), restV3, strings.NewReader(invalid+`{"value":{"type":"AVRO","schema":"\"int\"","data":1}}`))
		if !strings.HasPrefix(got, "200 ") || strings.Count(got, "INVALID_RECORD") != 4000 || !strings.Contains(got, `"offset":0,`) {
			t.Errorf("%.500s", got)
		}
		c.post(v3("valid"), restV3, `{"value":{"data":"`+strings.Repeat("x", 2<<20)+`"}}`, "413 ", "with a schema")
	})
	t.Run("malformed requests create no topic", func(t *testing.T) {
		c := restAt(t, n)
		c.post("/topics/m", restBinary, `{"records":[{"value":"?"}]}`, "422 ")
		c.post("/topics/m/partitions/x", restJSON, restOne, "404 ")
		c.post(v3("m"), restV3, `{"other":1}`, "400 ")
		c.get("/topics/m", "404 ")
	})
	t.Run("slow and large uploads leave memory", func(t *testing.T) {
		c := restAt(t, n)
		large := `{"value":{"type":"STRING","data":"` + strings.Repeat("x", 7<<20)
		for range 3 {
			_, report := c.stream("slow", large+`"}}`)
			c.inOrder(report(), "MESSAGE_TOO_LARGE")
		}
		_, report := c.stream("slow", "{}"+large)
		c.inOrder(report(), `"offset":0`)
		conn, err := net.Dial("tcp", n.MetricsAddr())
		cli.Must(err)
		defer func() { _ = conn.Close() }()
		_, _ = io.WriteString(conn, "POST /rest/topics/slow HTTP/1.1\r\nHost: x\r\nContent-Length: 8000000\r\n"+
			"Expect: 100-continue\r\nContent-Type: "+restJSON+"\r\n\r\n")
		status, _ := bufio.NewReader(conn).ReadString('\n')
		c.inOrder(status, " 100 ") // the proxy holds memory, and reads
		c.post("/topics/slow", restJSON, restOne, "200 ")
	})
	t.Run("listings", func(t *testing.T) {
		c := restAt(t, n)
		e2e.CreateTopic(t, cli.Addrs, "keyed", 1000, 1, nil)
		// Java's murmur2 of "21" and "foobar" is -973932308 and -790332482.
		c.post("/topics/keyed", restBinary, `{"records":[{"key":"MjE="},{"key":"Zm9vYmFy"}]}`, `"partition":340,`, `"partition":166,`)
		c.get("", "200 {}")
		c.get("/topics", `200 ["`, `"keyed"`)
		c.get("/topics/keyed", `"name":"keyed"`, `"cleanup.policy":"delete"`, `"partition":999`)
		c.get("/topics/keyed", `{"partition":340,"leader":1,"replicas":[{"broker":1,"leader":true,"in_sync":true}]}`)
		c.get("/topics/none", "404 ", "40401")
		var clusters struct {
			Data []struct{ Topics struct{ Related string } }
		}
		if err := json.Unmarshal([]byte(c.try("/v3/clusters", "", nil)[4:]), &clusters); err != nil {
			t.Fatal(err)
		}
		topics := strings.TrimPrefix(clusters.Data[0].Topics.Related, c.url)
		c.get(topics, "KafkaTopicList", `"topic_name":"keyed","is_internal":false,"replication_factor":1,"partitions_count":1000`)
		c.get(topics+"/none", "404 ", "40403")
		c.get("/v3/clusters/other/topics", "404 ")
		c.post("/consumers/g", restV3, "{}", "404 ", "only produces")
		c.post("/topics", restV3, "{}", "405 ")
	})
	t.Run("guards", func(t *testing.T) {
		c := restAt(t, n)
		for _, kind := range []string{"", "text/plain", "application/x-www-form-urlencoded"} {
			c.post("/topics/g", kind, restOne, "415 ")
			c.post(v3("g"), kind, "{}", "415 ")
			c.post(v3("g")+":batch", kind, "{}", "415 ")
		}
		c.with("Origin", "https://example.com").post("/topics/g", restJSON, restOne, "403 ")
		e2e.Coordinator(t, cli.Client(), "g") // creates the internal topic
		c.post("/topics/__consumer_offsets", restJSON, restOne, "refused")
		c.post("/topics/g", restJSON, `{"records":[{}`+strings.Repeat(",{}", 50_000)+"]}", "413 ")
		var bomb bytes.Buffer
		z := gzip.NewWriter(&bomb)
		_, _ = z.Write(make([]byte, 9<<20))
		_ = z.Close()
		c.with("Content-Encoding", "gzip").post("/topics/g", restJSON, bomb.String(), "413 ")
		conn, err := net.Dial("tcp", n.MetricsAddr())
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = conn.Close() }()
		_, _ = io.WriteString(conn, "POST /rest/topics/g HTTP/1.1\r\nHost: x\r\nContent-Length: 9000000\r\nContent-Type: "+restJSON+"\r\n\r\n")
		status, _ := bufio.NewReader(conn).ReadString('\n')
		c.inOrder(status, " 413 ")
	})
	e2e.AwaitSeries(t, n, "chronik_rest_proxy_memory_bytes 0")

	c := restAt(t, n)
	_, report := c.stream("v3", "{}")
	c.inOrder(report(), `"error_code":200`)
	n.Signal(syscall.SIGTERM)
	c.inOrder(report(), "shutting down")
	if code := n.WaitExit(t, time.Minute); code != 0 {
		t.Errorf("exit code %d", code)
	}
}

func TestRESTProxyIsOptIn(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	n := e2e.StartStandalone(t, "--console", "off", "--console-url", "http://localhost/rest")
	if got := restAt(t, n).try("/topics/t", restJSON, strings.NewReader(restOne)); !strings.HasPrefix(got, "4") {
		t.Errorf("without --rest-proxy: %s", got)
	}
}

// TestRESTProxyStreamEndsWithItsLogin secures the cluster under an anonymous stream.
func TestRESTProxyStreamEndsWithItsLogin(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	n := e2e.StartStandalone(t, "--rest-proxy")
	c := restAt(t, n)
	send, report := c.stream("t", "{}")
	c.inOrder(report(), `"error_code":200`)
	s := &e2e.Securing{T: t, Dir: filepath.Join(t.TempDir(), "secure"), Servers: n.Addr}
	s.Succeeds("chronik-rest-proxy")
	s.Fails("plaintext is still in use", "--finish")
	s.Succeeds("", "--finish", "--force")
	send("{}")
	c.inOrder(report(), "40101")
	c.url = strings.Replace(c.url, "//", "//"+url.UserPassword("admin", s.Read("admin.password")).String()+"@", 1)
	c.post("/topics/t", restJSON, restOne, "200 ", `"offset":1,`)
}

func TestRESTProxyPauseEndsWithItsQuota(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	n := e2e.StartStandalone(t, "--rest-proxy")
	c, cli := restAt(t, n), e2e.CommandLine{T: t, Addrs: []string{n.Addr}}
	cli.Run("quota set --default-user producer_byte_rate=1000")
	send, report := c.stream("t", "{}")
	c.inOrder(report(), `"error_code":200`)
	send(`{"value":{"type":"STRING","data":"` + strings.Repeat("x", 500_000) + `"}}`)
	c.inOrder(report(), `"error_code":200`)
	c.post("/topics/t", restJSON, restOne, "429 ")
	send("{}")
	cli.Run("quota set --default-user producer_byte_rate=1000000")
	c.inOrder(report(), `"error_code":200`)
	c.post("/topics/t", restJSON, restOne, "200 ")
}

// TestRESTProxyBeforeUpgrade writes to a cluster whose feature level keeps the proxy from other nodes.
func TestRESTProxyBeforeUpgrade(t *testing.T) {
	suite.Require(t, suite.Extended) // CI builds only the last release
	t.Parallel()
	cluster := e2e.NewCluster(t, 3)
	cluster.Nodes[2].Program = e2e.FourthRelease.Binary(t)
	cluster.Nodes[0].Args = append([]string{"--rest-proxy"}, cluster.Nodes[0].Args...)
	for _, n := range cluster.Nodes {
		n.Launch(t)
	}
	for _, n := range cluster.Nodes {
		n.WaitLine(t, e2e.ReadyLine, time.Minute)
	}
	e2e.CreateTopic(t, cluster.Addrs(), "t", 3, 1, nil)
	cluster.AwaitInSyncEverywhere(t, "t")
	c := restAt(t, cluster.Nodes[0])
	c.post("/topics/t", restJSON, `{"records":[{"partition":0},{"partition":1},{"partition":2}]}`, `503 {"error_code":50003`, "cluster upgrade")
	for offset := range 3 {
		c.post("/topics/t", restJSON, restOne, "200 ", fmt.Sprintf(`"offset":%d,`, offset))
	}
}

// TestRESTProxyFailover kills a leader under load, and then the quorum.
func TestRESTProxyFailover(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	cluster := e2e.StartCluster(t, 3, "--rest-proxy")
	e2e.CreateTopic(t, cluster.Addrs(), "t", 1, 3, nil)
	cluster.AwaitInSyncEverywhere(t, "t")
	leader, proxy := cluster.Leader(t, "t", 0), cluster.Follower(t, "t", 0)
	c := restAt(t, proxy)
	var answers sync.Map // by value
	var count atomic.Int64
	var senders sync.WaitGroup
	const total = 400
	for range 8 {
		senders.Go(func() {
			for i := count.Add(1); i <= total; i = count.Add(1) {
				if i == total/2 {
					leader.Kill()
				}
				answers.Store(fmt.Sprint(i), c.try("/topics/t", restJSON, strings.NewReader(fmt.Sprintf(`{"records":[{"value":%d}]}`, i))))
			}
		})
	}
	senders.Wait()
	c.post("/topics/t", restJSON, `{"records":[{"value":"end"}]}`, "200 ")
	all := restRecords(t, []string{proxy.Addr}, "t", func(all []*kgo.Record) bool {
		return len(all) > 0 && string(all[len(all)-1].Value) == `"end"`
	})
	for _, r := range all[:len(all)-1] {
		answer, first := answers.LoadAndDelete(string(r.Value))
		text := fmt.Sprint(answer)
		if !first || (!strings.Contains(text, fmt.Sprintf(`"offset":%d,`, r.Offset)) && !strings.Contains(text, `"unknown"`)) {
			t.Errorf("record %s is at offset %d, but got %s", r.Value, r.Offset, text)
		}
	}
	for value, answer := range answers.Range {
		if !strings.HasPrefix(answer.(string), "503 ") {
			t.Errorf("record %s is missing, but got %s", value, answer)
		}
	}
	for _, n := range cluster.Nodes {
		if n != proxy {
			n.Kill()
		}
	}
	c.post("/topics/t", restJSON, restOne, "503 ", "50003", `"outcome"`)
}
